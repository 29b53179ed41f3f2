// The messages that nodes exchange about the object table. Format:
// docs/internals/objects-format.md.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "table/format/record.hpp"

#include <cstdint>
#include <vector>

namespace waggle::objects {

/// A holder's answer to prepare, poll and commit.
enum class Answer : std::uint8_t {
  working,      ///< under way; ask again
  done,         ///< the pieces, or the records, are on disk
  superseded,   ///< the records are on disk, but the table has a later one
  unknown,      ///< the holder has no such write, or lacks a piece; prepare again
  no_room,      ///< its cache or disk is full, or the disk fails
  copy_failed,  ///< it could not get a piece, or has too many writes under way
};

struct Message {
  /// Version 1 has neither the kinds from `census` on nor the fields from `values` on.
  static constexpr std::uint8_t format_version = 2;
  /// Of `bytes` in one message.
  static constexpr std::size_t block_bytes_max = 512 * limits::KiB;

  enum class Kind : std::uint8_t {
    prepare = 1,  ///< hold and copy `pieces`. `number` 1: trust replicas; 2: it is a repair
    poll,         ///< keep a prepared write, and tell its state
    commit,       ///< journal `records`; `number` is the round, from 1
    abort,        ///< forget a prepared write
    answer,       ///< `number` is the round, 0 for prepare and poll
    push,         ///< new `records`; `number` 1: pass them on instead of answering
    push_ack,
    summary,  ///< `hashes` has the root hash; `number` 1: caused by the receiver's summary
    equal,    ///< the root hashes match
    ranges,   ///< they differ; `hashes` has one per range
    pull,     ///< `hashes` are the sender's buckets from `number` to the end of their range
    records,  ///< `records` of buckets that differ; `number` is the next bucket, 0 if more follows

    census,  ///< which of its copies does the receiver lack?
    report,
    lock,  ///< asks for a lease on the name in `hashes`, or renews it
    lock_answer,
    unlock,

    // The host handles these. `data` is the reply to all that have one.
    read_block,      ///< raw bytes of the piece on disk; `values` are offset and length
    read_midstates,  ///< the piece's midstates
    spool_open,      ///< begins a blob for an upload that the sender has no room for
    spool_block,
    spool_commit,
    spool_close,
    data,
  };

  Kind kind = Kind::poll;
  std::uint64_t id = 0;  ///< chosen by the node that asks, and repeated in the reply
  std::uint32_t number = 0;
  Answer answer = Answer::working;
  std::uint64_t clock = 0;  ///< the sender's time, in the unit of versions
  std::vector<std::uint64_t> hashes{};
  std::vector<Piece> pieces{};
  std::vector<Record> records{};
  std::vector<std::uint64_t> values{};
  std::vector<NodeId> nodes{};
  Bytes bytes{};
  std::uint8_t version = format_version;

  /// values[index], or 0.
  [[nodiscard]] std::uint64_t value(std::size_t index) const {
    return index < values.size() ? values[index] : 0;
  }
  [[nodiscard]] Bytes encode() const;
  /// Errors: unsupported for another format version, and those of MsgReader.
  [[nodiscard]] static Result<Message> decode(ByteView bytes);
};

/// Splits sealed records, in order, into lists that each fit into a message.
[[nodiscard]] std::vector<std::vector<Record>> split_into_batches(std::vector<Record> records);

}  // namespace waggle::objects
