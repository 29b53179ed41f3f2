// Posts each call to the pool and its result back to the caller's executor.
#include "control/jobs/snapshot_writer_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/limits.hpp"
#include "http/callback_gate_driver.hpp"

#include <unistd.h>
#include <boost/asio/this_coro.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace waggle::node {
namespace {

namespace asio = boost::asio;

template <typename T>
SnapshotWriter::Outcome snapshot_outcome(const mirror::ModelResult<T>& result) {
  return result ? std::nullopt : std::optional(result.error());
}

mirror::ModelResult<void> append_body_part(mirror::SnapshotFile& file,
                                           const content::BodyPart& part) {
  if (part.descriptor < 0) return file.append(part.memory);
  Bytes buffer(std::min<std::uint64_t>(part.size, 256 * limits::KiB));
  for (std::uint64_t done = 0; done < part.size;) {
    const ssize_t count = ::pread(part.descriptor, buffer.data(),
                                  std::min<std::uint64_t>(buffer.size(), part.size - done),
                                  static_cast<off_t>(part.file_offset + done));
    if (count <= 0) return mirror::ModelError{"cannot read the cached copy of the file"};
    auto appended = file.append(ByteView(buffer).first(static_cast<std::size_t>(count)));
    if (!appended) return appended;
    done += static_cast<std::uint64_t>(count);
  }
  return {};
}

}  // namespace

SnapshotWriter::~SnapshotWriter() {
  is_cancelled_ = true;
  threads_.stop();
  threads_.join();
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::open(WarmDirectory directory) {
  return on_worker([this, directory = std::move(directory)] {
    mirror::SnapshotOptions options;
    options.is_world_readable = true;  // the model's users are not the daemon's user
    options.is_cancelled = [this] { return is_cancelled_.load(); };
    auto opened =
        mirror::SnapshotDirectory::open_below(directory.root, directory.relative, options);
    if (opened) directory_.emplace(std::move(*opened));
    return snapshot_outcome(opened);
  });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::add(mirror::ModelFile file,
                                                             cache::BlobHandle blob) {
  return on_worker([this, file = std::move(file), blob = std::move(blob)] {
    const mirror::SnapshotDirectory& directory = directory_.value();
    const auto state = directory.has(file);
    if (!state || *state == mirror::SnapshotDirectory::State::present)
      return snapshot_outcome(state);
    if (blob && !blob->slice()) return snapshot_outcome(directory.copy(file, blob->fd()));
    auto begun = directory.begin(file);
    if (!begun) return snapshot_outcome(begun);
    auto written = begun->restart();
    if (written && blob)
      written = append_body_part(*begun, {blob->size(), blob->fd(), blob->file_offset()});
    return snapshot_outcome(written ? begun->finish() : written);
  });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::begin(mirror::ModelFile file,
                                                               Stream* stream) {
  return on_worker([this, file = std::move(file), stream] {
    const mirror::SnapshotDirectory& directory = directory_.value();
    const auto state = directory.has(file);
    if (!state || *state == mirror::SnapshotDirectory::State::present)
      return snapshot_outcome(state);
    auto begun = directory.begin(file);
    if (!begun) return snapshot_outcome(begun);
    return snapshot_outcome(stream->emplace(std::move(*begun)).restart());
  });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::append(Stream* stream,
                                                                content::BodyPart part) {
  return on_worker([stream, part] {
    return *stream ? snapshot_outcome(append_body_part(**stream, part)) : Outcome();
  });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::finish(Stream* stream) {
  return on_worker(
      [stream] { return *stream ? snapshot_outcome((*stream)->finish()) : Outcome(); });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::publish(
    std::vector<mirror::ModelFile> files) {
  return on_worker([this, files = std::move(files)] {
    return snapshot_outcome(directory_.value().publish(files));
  });
}

asio::awaitable<SnapshotWriter::Outcome> SnapshotWriter::on_worker(std::function<Outcome()> work) {
  const auto executor = co_await asio::this_coro::executor;
  mirror::CallbackGate<Outcome> gate(executor);
  post_task(threads_, [executor, work = std::move(work), done = gate.callback()]() mutable {
    post_task(executor, [outcome = work(), done = std::move(done)] { done(outcome); });
  });
  const auto outcome = co_await gate.wait(std::chrono::steady_clock::time_point::max());
  co_return outcome ? *outcome : mirror::ModelError{outcome.error().message()};
}

}  // namespace waggle::node
