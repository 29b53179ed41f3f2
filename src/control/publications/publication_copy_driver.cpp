// Directories, links and empty files come first; then one blob is open at a time.
#include "control/publications/publication_copy_driver.hpp"

#include "base/io/async_driver.hpp"

namespace waggle::node {

namespace asio = boost::asio;

asio::awaitable<std::string> PublicationCopy::run(WarmDirectory directory,
                                                  Publication publication) {
  Entries empty;
  std::vector<Entries> by_blob(manifest_->blobs.size());
  for (const mirror::TreeEntry& entry : manifest_->entries)
    (entry.size == 0 ? empty : by_blob.at(entry.blob)).push_back(&entry);
  mirror::TreeCopy::Options options{publication.is_public ? 0755U : 0700U, true};
  if (!publication.is_public) options.reader = publication.owner;
  options.goes_on = [this](std::uint64_t /*bytes*/) { return !is_interrupted_; };
  std::string warning;
  const auto open = [&]() -> mirror::ModelResult<void> {
    auto opened = mirror::TreeCopy::open(directory.root, directory.relative, options);
    if (!opened) return opened.error();
    copy_ = std::make_unique<mirror::TreeCopy>(std::move(*opened));
    const auto checked = copy_->check(manifest_->entries);
    if (!checked) return checked.error();
    warning = *checked;
    return {};
  };
  const auto sync = [this] { return copy_->sync(); };
  const auto goes_on = [this] { return outcome_ && !blobs_.is_over(); };
  co_await on_thread(open);
  if (goes_on()) co_await add(&empty, nullptr);
  for (std::size_t i = 0; i < by_blob.size() && goes_on(); ++i)
    co_await copy_from(manifest_->blobs[i].whole, &by_blob[i]);
  if (goes_on()) co_await on_thread(sync);
  if (!outcome_) blobs_.fail(outcome_.error().message);
  co_return warning;
}

asio::awaitable<void> PublicationCopy::copy_from(content::Piece blob, const Entries* entries) {
  cache::BlobHandle file = co_await blobs_.open(blob.digest, blob.size);
  if (file) {
    co_await add(entries, file);
    if (outcome_ || !outcome_.error().is_corrupt) co_return;
  }
  file = co_await blobs_.fetch_again(blob, file);
  if (file) co_await add(entries, file);
}

asio::awaitable<bool> PublicationCopy::add(const Entries* entries, cache::BlobHandle file) {
  return on_thread([this, entries, file = std::move(file)]() -> mirror::ModelResult<void> {
    for (const mirror::TreeEntry* entry : *entries) {
      auto added = file ? copy_->add(*entry, file->fd(), file->file_offset() + entry->offset)
                        : copy_->add(*entry);
      if (!added || is_interrupted_) return added;
    }
    return {};
  });
}

asio::awaitable<bool> PublicationCopy::on_thread(std::function<mirror::ModelResult<void>()> work) {
  return run_blocking(thread_.get_executor(), [this, work = std::move(work)] {
    outcome_ = work();
    return outcome_.has_value();
  });
}

void PublicationCopy::cancel() {
  interrupt();
  thread_.join();
}

}  // namespace waggle::node
