// What the object table's core needs from its surroundings. The daemon and the simulator implement
// it.
#pragma once

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/ids.hpp"
#include "content/blob_writer.hpp"
#include "table/format/message.hpp"

#include <cstdint>
#include <vector>

namespace waggle::objects {

enum class CopyId : std::uint64_t {};
enum class CopyResult : std::uint8_t { stored, no_room, failed };

/// One step on the journal's files. The parts are executed in this order.
struct JournalWrite {
  /// Both are appended to the journal and synced. A journal that does not exist is created with
  /// `header`. Only deletions may use the space that is reserved for a full disk. A step without
  /// any entry checks that the journal is still in place.
  Bytes deletions;
  Bytes entries;
  Bytes header;
  bool begins_rewrite = false;  ///< starts a new file with `header`
  Bytes rewritten;              ///< appended to the new file
  bool ends_rewrite = false;    ///< syncs the new file, and replaces the journal with it
};

struct JournalResult {
  bool has_deletions = true;  ///< false: they are not in the journal
  bool has_entries = true;    ///< likewise
  bool is_rewritten = true;   ///< false: the new file is given up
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
  /// The highest version of Message that the member knows.
  [[nodiscard]] virtual std::uint8_t message_version(const NodeId& node) const = 0;
  /// Takes the kinds from read_block on.
  virtual void handle_transfer(const NodeId& from, Message message) = 0;

  /// True if the whole blob is in waggle's own store and not known to be damaged.
  /// TableCore::piece_lost tells when that ends for a blob that is held.
  [[nodiscard]] virtual bool has(const content::Piece& piece) const = 0;
  /// Makes the blob a replica, also if it is stored later. Holds are counted.
  virtual void hold(const Digest& digest) = 0;
  /// After the last release the blob is deleted, once reads under way have had their time.
  /// @param object_bytes  the size of what those reads may be about
  virtual void release(const Digest& digest, std::uint64_t object_bytes) = 0;
  /// Looks whether the blobs' files are still there. TableCore::files_checked follows.
  virtual void check_files() = 0;
  /// Gets a good copy of the blob into the store: verifies the one that is there, repairs it, or
  /// fetches it. TableCore::copy_finished follows, unless the copy is cancelled.
  virtual void start_copy(CopyId id, const content::Piece& piece, std::vector<NodeId> sources,
                          bool is_repair) = 0;
  /// As start_copy(), but a file that can be read is not verified.
  /// @return false if has() is proof enough on this host; then nothing follows
  [[nodiscard]] virtual bool start_probe(CopyId /*id*/, const content::Piece& /*piece*/,
                                         const std::vector<NodeId>& /*sources*/) {
    return false;
  }
  virtual void cancel_copy(CopyId id) = 0;

  /// TableCore::journal_written follows. Only one write is under way at a time.
  virtual void write_journal(JournalWrite write) = 0;
};

}  // namespace waggle::objects
