// One name says that a layer has records, and another names the small blob with their checksums.
#include "node/blobs/layer_proofs_driver.hpp"

#include "base/io/async_driver.hpp"
#include "content/small_blobs_driver.hpp"
#include "http/callback_gate_driver.hpp"
#include "node/blobs/checked_reader.hpp"
#include "node/blobs/origin_reader_driver.hpp"

#include <functional>
#include <utility>

namespace waggle::node {
namespace {

/// A running proof pauses this long after a container's miss, as a prefetch does.
constexpr Duration proof_pause = std::chrono::milliseconds(500);
/// For the proof of another node.
constexpr Duration proof_wait_max = std::chrono::hours(1);

std::string records_name(const Digest& layer) { return "layer-records:" + layer.to_string(); }
std::string checksums_name(const Digest& layer) { return "layer-checksums:" + layer.to_string(); }

mirror::BlobOwner checksums_owner() {
  return {content::Protocol::overlaybd, "checksums of a streamed layer"};
}

class SummingReader final : public content::WrappingReader {
 public:
  using Listener = std::function<void(LayerProofs::Checksums)>;

  SummingReader(std::unique_ptr<BlobReader> inner, Listener on_end) : on_end_(std::move(on_end)) {
    inner_ = std::move(inner);
  }
  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    const auto info = co_await inner_->open(deadline);
    if (info) size_ = info->size;
    co_return info;
  }
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override {
    const auto part = co_await inner_->next(rest, deadline);
    if (!part || rest.first != summed_ || size_ > LayerProofs::layer_bytes_max) co_return part;
    checksums_.update(part->memory);
    summed_ += part->memory.size();
    if (summed_ < size_) co_return part;
    checksums_.finish();
    on_end_(std::make_shared<const mirror::RecordChecksums>(checksums_.text()));
    co_return part;
  }

 private:
  Listener on_end_;
  mirror::RecordChecksums checksums_;
  std::uint64_t size_ = 0;
  std::uint64_t summed_ = 0;
};

}  // namespace

void LayerProofs::note_records(const Digest& layer) {
  lookups_.keep(records_name(layer), {layer, 0, {}}, content::SharedLookups::Reach::cluster);
}

bool LayerProofs::lacks_proof(const Digest& layer) const {
  if (is_stopped_ || !lookups_.last(records_name(layer))) return false;
  const auto named = lookups_.last(checksums_name(layer));
  return !named || !store_.is_available(named->digest);
}

std::shared_ptr<LayerProofs::Proof> LayerProofs::proof_of(const Digest& layer) {
  if (proofs_.size() >= layers_max && !proofs_.contains(layer)) {
    std::erase_if(proofs_, [](const auto& entry) { return !entry.second->is_running; });
    if (proofs_.size() >= layers_max) return nullptr;
  }
  std::shared_ptr<Proof>& proof = proofs_[layer];
  if (!proof) proof = std::make_shared<Proof>();
  return proof;
}

void LayerProofs::note_read(const content::BlobRef& layer) {
  if (is_stopped_ || checksums_.contains(layer.digest) || layer.size > layer_bytes_max) return;
  const auto proof = proof_of(layer.digest);
  if (!proof || proof->reader) return;
  proof->blob = layer;  // the latest URL is the last to expire
  if (++proof->read_count < reads_min || steady_now() < proof->rests_until ||
      std::exchange(proof->is_running, true))
    return;
  note_miss();
  spawn(executor_, prove_from_origin(proof));
}

void LayerProofs::note_complete(const Digest& layer, std::uint64_t size) {
  const auto proof = size > 0 && lacks_proof(layer) ? proof_of(layer) : nullptr;
  if (!proof || std::exchange(proof->is_running, true)) return;
  proof->blob = mirror::blob_of_holders(layer, size, {.urgency = content::Urgency::prefetch});
  proof->blob.policy.delivery = content::Delivery::memory;
  // Not inside the event that tells of the commit.
  post_task(executor_, [this, weak = std::weak_ptr(proof)] {
    const auto running = weak.lock();
    if (!running) return;
    running->reader = watch(running->blob.digest, store_.open(running->blob, std::nullopt));
    spawn(executor_, drain(weak));
  });
}

LayerProofs::Reader LayerProofs::watch(const Digest& layer, Reader reader) {
  // The name of its records may still be on its way.
  return std::make_unique<SummingReader>(std::move(reader), [this, layer](Checksums checksums) {
    if (lacks_proof(layer)) spawn(executor_, share(layer, std::move(checksums)));
  });
}

boost::asio::awaitable<bool> LayerProofs::await_quiet(std::weak_ptr<Proof> weak, Duration time) {
  while (!weak.expired() && steady_now() < missed_at_ + time)
    co_await sleep_for(missed_at_ + time - steady_now());
  co_return !weak.expired();
}

boost::asio::awaitable<void> LayerProofs::prove_from_origin(std::weak_ptr<Proof> weak) {
  const bool is_quiet = co_await await_quiet(weak, quiet_time);
  if (!is_quiet) co_return;
  const Digest layer = weak.lock()->blob.digest;
  const std::string name = "layer-proof:" + layer.to_string();
  mirror::CallbackGate<bool> turn(executor_);
  lookups_.begin(name, proof_wait_max,
                 [done = turn.callback()](const auto& answer) { done(!answer.has_value()); });
  const auto is_own = co_await turn.wait(content::no_deadline);
  if (const auto proof = weak.lock(); proof && *is_own && lacks_proof(layer) && !store_.paused()) {
    auto direct =
        std::make_unique<OriginReader>(executor_, metrics_, proof->blob.origin,
                                       proof->blob.policy.protocol, std::nullopt, nullptr);
    direct->allow_resume();
    proof->reader = watch(layer, std::make_unique<CheckedReader>(std::move(direct), layer));
  }
  co_await drain(weak);
  if (!weak.expired() && *is_own) lookups_.finish(name, content::SharedAnswer{{}, rest_time});
}

boost::asio::awaitable<void> LayerProofs::drain(std::weak_ptr<Proof> weak) {
  if (weak.expired()) co_return;
  if (content::BlobReader* reader = weak.lock()->reader.get()) {
    const auto info = co_await reader->open(content::no_deadline);
    for (std::uint64_t at = 0; info && at < info->size;) {
      const bool is_quiet = co_await await_quiet(weak, proof_pause);
      if (!is_quiet) co_return;
      const mirror::ByteRange rest{at, info->size - 1};
      const auto part = co_await reader->next(rest, content::no_deadline);
      if (!part) break;
      at += part->size;
    }
  }
  if (const auto proof = weak.lock()) *proof = {{}, 0, steady_now() + rest_time};
}

boost::asio::awaitable<void> LayerProofs::share(Digest layer, Checksums checksums) {
  if (checksums_.size() >= layers_max) checksums_.clear();
  checksums_[layer] = checksums;
  const auto text = std::make_shared<const std::string>(checksums->text());
  const Digest digest = sha256_of(as_bytes(*text));
  lookups_.keep(checksums_name(layer), {digest, text->size(), {}},
                content::SharedLookups::Reach::cluster);
  co_await mirror::store_small_blob(&store_, checksums_owner(), text, digest);
}

boost::asio::awaitable<LayerProofs::Checksums> LayerProofs::checksums_of(Digest layer) {
  if (const auto known = checksums_.find(layer); known != checksums_.end()) co_return known->second;
  const auto named = lookups_.last(checksums_name(layer));
  constexpr std::uint64_t bytes_max = layer_bytes_max / mirror::RecordChecksums::record_bytes *
                                      mirror::RecordChecksums::checksum_bytes;
  if (!named || named->size > bytes_max) co_return nullptr;
  const bool is_new = !store_.known(named->digest) && !missed_.contains(named->digest);
  if (!is_new && !store_.is_available(named->digest)) co_return nullptr;
  const auto blob = co_await mirror::read_small_blob(&store_, checksums_owner(), *named, is_new);
  if (missed_.size() >= layers_max) missed_.clear();
  if (!blob) missed_.insert(named->digest);
  if (!blob) co_return nullptr;
  if (checksums_.size() >= layers_max) checksums_.clear();
  co_return checksums_[layer] = std::make_shared<const mirror::RecordChecksums>(*blob->bytes);
}

void LayerProofs::stop() {
  is_stopped_ = true;
  proofs_.clear();
}

}  // namespace waggle::node
