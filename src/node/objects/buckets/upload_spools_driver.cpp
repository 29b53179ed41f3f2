// Each request names its spool in values[0].
#include "node/objects/buckets/upload_spools_driver.hpp"

#include "node/blobs/blob_writers_driver.hpp"
#include "node/core/core_loop_driver.hpp"

namespace waggle::node {

void UploadSpools::handle(const NodeId& from, objects::Message request) {
  using Kind = objects::Message::Kind;
  const Key key{from, request.value(0)};
  if (request.kind == Kind::spool_open) return open(key, request);
  if (request.kind == Kind::spool_close) return static_cast<void>(spools_.erase(key));
  const auto found = spools_.find(key);
  if (found == spools_.end() || found->second.is_busy)
    return calls_.reply(from, request.id, objects::Answer::unknown);
  Spool& spool = found->second;
  spool.heard = core_.now();
  spool.is_busy = true;
  // A writer's callback never runs after its destructor.
  const auto answer = [this, from, id = request.id, &spool](bool is_written) {
    objects::Message reply;
    if (spool.writer->written().size > 0) reply.pieces.push_back(spool.writer->written());
    calls_.reply(from, id, is_written ? objects::Answer::done : objects::Answer::no_room, reply);
  };
  if (request.kind == Kind::spool_commit) {
    return spool.writer->async_commit(
        [answer](const Result<content::Piece>& piece) { answer(piece.has_value()); });
  }
  spool.writer->async_write(std::make_shared<const Bytes>(std::move(request.bytes)),
                            [answer, &spool](const Result<void>& written) {
                              spool.is_busy = !written;
                              answer(written.has_value());
                            });
}

void UploadSpools::open(const Key& key, const objects::Message& request) {
  const std::uint64_t size = request.value(1);
  const bool has_room = spools_.size() < spools_max && size <= limits::blob_bytes_max &&
                        core_.inventory().make_room(core_.now(), size);
  core_.pump();
  if (has_room) spools_[key] = {writers_.create_piece({}), core_.now()};
  calls_.reply(key.first, request.id, has_room ? objects::Answer::done : objects::Answer::no_room);
}

void UploadSpools::drop_abandoned() {
  std::erase_if(spools_, [this](const auto& entry) {
    return !calls_.can_call(entry.first.first) || core_.now() - entry.second.heard > idle_time_max;
  });
}

}  // namespace waggle::node
