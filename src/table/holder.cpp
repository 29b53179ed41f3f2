// A stage lives as long as its coordinator polls it, however long the copies take.
#include "table/holder.hpp"

#include <algorithm>
#include <chrono>

namespace waggle::objects {
namespace {

constexpr Duration stage_silence_max = std::chrono::seconds(15);
constexpr std::size_t copies_max = 64;
constexpr std::size_t copies_per_stage_max = 4;

}  // namespace

void Holder::handle(const NodeId& from, Message message) {
  const WriteKey key{from, message.id};
  switch (message.kind) {
    case Message::Kind::prepare:
      prepare(key, std::move(message));
      break;
    case Message::Kind::poll:
      poll(key);
      break;
    case Message::Kind::commit:
      commit(key, message.number, std::move(message.records));
      break;
    default:
      drop(key);
  }
  resume_queued();
}

void Holder::prepare(const WriteKey& key, Message message) {
  // A retiring node still repairs its own copies, so that it can hand them over.
  if (context_.is_retiring() && key.first != context_.self())
    return reply(key, 0, Answer::copy_failed);
  if (!stages_.contains(key)) {
    if (stages_.size() >= writes_max) return reply(key, 0, Answer::copy_failed);
    Stage& stage = stages_[key];
    stage.pieces = std::move(message.pieces);
    stage.sources = std::move(message.nodes);
    stage.names = std::move(message.hashes);
    stage.trusts_replicas = message.number == 1;
    stage.is_repair = message.number == 2;
    for (const Piece& piece : stage.pieces) context_.host().hold(piece.digest);
    start_copies(key, stage);
  }
  poll(key);
}

void Holder::poll(const WriteKey& key) {
  const auto stage = stages_.find(key);
  if (stage == stages_.end()) return reply(key, 0, Answer::unknown);
  stage->second.heard = context_.now();
  report(key, stage->second);
}

void Holder::report(const WriteKey& key, const Stage& stage) {
  if (!stage.is_ready()) return reply(key, 0, Answer::working);
  Message message{Message::Kind::answer, key.second, 0, Answer::done};
  for (const std::uint64_t name : stage.names) {
    const RecordTable::Entry* entry = store_.table().find_by_hash(name);
    message.values.push_back(entry == nullptr ? 0 : entry->record.version.clock);
  }
  context_.send(key.first, std::move(message));
}

void Holder::commit(const WriteKey& key, std::uint32_t round, std::vector<Record> records) {
  if (committing_.contains({key, round})) return reply(key, round, Answer::working);
  const bool has_all = std::ranges::all_of(records, [this](const Record& record) {
    return std::ranges::all_of(record.pieces(),
                               [this](const Piece& piece) { return context_.host().has(piece); });
  });
  if (context_.is_retiring()) {
    reply(key, round, Answer::copy_failed);
  } else if (!has_all) {
    reply(key, round, Answer::unknown);
  } else if (committing_.size() >= writes_max) {
    reply(key, round, Answer::no_room);
  } else {
    committing_.emplace(key, round);
    store_.commit(std::move(records), [this, key, round](Answer answer) {
      committing_.erase({key, round});
      reply(key, round, answer);
    });
  }
  drop(key);
}

void Holder::start_copies(const WriteKey& key, Stage& stage) {
  for (; stage.next_piece < stage.pieces.size(); ++stage.next_piece) {
    const Piece& piece = stage.pieces[stage.next_piece];
    std::vector<NodeId> sources = store_.table().holders_of(piece.digest);
    const bool is_replica = std::erase(sources, context_.self()) > 0;
    const bool is_trusted = stage.trusts_replicas && is_replica && context_.host().has(piece);
    if (stage.copies.size() >= copies_per_stage_max) return;
    if (copies_.size() >= copies_max) {
      if (!std::exchange(stage.is_queued, true)) queued_.push_back(key);
      return;
    }
    std::vector<NodeId> first = stage.sources;
    first.push_back(key.first);
    for (const NodeId& node : first) {
      std::erase(sources, node);
      if (node != context_.self()) sources.insert(sources.begin(), node);
    }
    const CopyId id{context_.next_id()};
    // The host may not have noticed yet that the replica's disk is gone.
    if (is_trusted && !context_.host().start_probe(id, piece, sources)) continue;
    stage.copies.insert(id);
    copies_.emplace(id, key);
    if (!is_trusted) context_.host().start_copy(id, piece, std::move(sources), stage.is_repair);
  }
}

void Holder::copy_finished(CopyId id, CopyResult result) {
  const auto copy = copies_.extract(id);
  if (!copy) return;
  const WriteKey& key = copy.mapped();
  Stage& stage = stages_.at(key);
  stage.copies.erase(id);
  if (result == CopyResult::stored) {
    // Behind the others, so that an object of many pieces does not keep its slots.
    if (!std::exchange(stage.is_queued, true)) queued_.push_back(key);
    if (stage.is_ready()) report(key, stage);
  } else {
    reply(key, 0, result == CopyResult::no_room ? Answer::no_room : Answer::copy_failed);
    drop(key);
  }
  resume_queued();
}

void Holder::resume_queued() {
  while (!queued_.empty() && copies_.size() < copies_max) {
    const auto found = stages_.find(queued_.front());
    queued_.pop_front();
    if (found == stages_.end()) continue;
    auto& [key, stage] = *found;
    stage.is_queued = false;
    if (stage.is_ready()) continue;
    start_copies(key, stage);
    if (stage.is_ready()) report(key, stage);
  }
}

void Holder::advance() {
  if (deadline() > context_.now()) return;
  next_expiry_ = context_.now() + std::chrono::seconds(1);
  std::vector<WriteKey> expired;
  for (const auto& [key, stage] : stages_) {
    if (context_.now() - stage.heard > stage_silence_max) expired.push_back(key);
  }
  for (const WriteKey& key : expired) drop(key);
  resume_queued();
}

void Holder::drop(const WriteKey& key) {
  const auto stage = stages_.extract(key);
  if (!stage) return;
  for (const CopyId id : stage.mapped().copies) {
    copies_.erase(id);
    context_.host().cancel_copy(id);
  }
  for (const Piece& piece : stage.mapped().pieces)
    context_.host().release(piece.digest, piece.size);
}

void Holder::reply(const WriteKey& key, std::uint32_t round, Answer answer) {
  context_.send(key.first, {Message::Kind::answer, key.second, round, answer});
}

}  // namespace waggle::objects
