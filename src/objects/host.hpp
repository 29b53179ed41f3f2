// What the object table's core needs from its surroundings. The daemon and the simulator implement
// it.
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "content/blob_writer.hpp"

#include <cstdint>
#include <vector>

namespace waggle::objects {

enum class CopyId : std::uint64_t {};
enum class CopyResult : std::uint8_t { stored, no_room, failed };

/// One step on the journal's files. The parts are executed in this order.
struct JournalWrite {
  /// Appended to the journal and synced. A journal that does not exist is created with `header`.
  Bytes entries;
  Bytes header;
  bool begins_rewrite = false;  ///< starts a new file with `header`
  Bytes rewritten;              ///< appended to the new file
  bool ends_rewrite = false;    ///< syncs the new file, and replaces the journal with it
};

struct JournalResult {
  bool is_appended = true;   ///< false: the journal is as it was before
  bool is_rewritten = true;  ///< false: the new file is given up
};

/// No function may call the core before it has returned.
class Host {
 public:
  enum class Route : std::uint8_t { session, datagram };

  virtual ~Host() = default;

  /// Unix time. It may jump.
  [[nodiscard]] virtual std::uint64_t wall_ms() const = 0;
  /// The message may be lost.
  virtual void send(const NodeId& to, Route route, const Bytes& message) = 0;

  /// True if the whole blob is on this node's disk.
  [[nodiscard]] virtual bool has(const content::Piece& piece) const = 0;
  /// Protects the blob from eviction, also if it is stored later. Holds are counted.
  virtual void hold(const Digest& digest) = 0;
  virtual void release(const Digest& digest) = 0;
  /// Gets the blob into the cache. TableCore::copy_finished follows, unless the copy is cancelled.
  virtual void start_copy(CopyId id, const content::Piece& piece, std::vector<NodeId> sources) = 0;
  virtual void cancel_copy(CopyId id) = 0;

  /// TableCore::journal_written follows. Only one write is under way at a time.
  virtual void write_journal(JournalWrite write) = 0;
};

}  // namespace waggle::objects
