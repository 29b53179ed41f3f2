// A TreeWriter for coroutines on the node's thread.
#include "base/assert.hpp"
#include "base/io/async_driver.hpp"
#include "control/engine/job_target_driver.hpp"
#include "trees/blob_files_driver.hpp"
#include "trees/file_error.hpp"

#include <boost/asio/thread_pool.hpp>

#include <atomic>

namespace waggle::node {

namespace {

class DirectoryTarget final : public JobTarget {
 public:
  DirectoryTarget(WarmDirectory directory, const std::string& data_dir)
      : directory_(std::move(directory)) {
    options_.hashing = {data_dir, [this] { return is_interrupted_.load(); }};
  }

  JobStep lock() override {
    return on_worker([this] {
      return mirror::TreeWriter::may_be_in_use(directory_.path()) ? open_writer()
                                                                  : mirror::FileResult<void>();
    });
  }

  boost::asio::awaitable<bool> may_have_all(const TargetTree* tree) override {
    const std::function<bool()> compare = [&] {
      if (!writer_) return false;
      adopt(*tree);
      return std::ranges::all_of(tree->manifest->entries, [&](const mirror::TreeEntry& entry) {
        if (entry.size == 0) return true;
        const auto state = writer_->has(entry.to_file());
        return state && *state == mirror::TreeWriter::State::present;
      });
    };
    co_return co_await run_blocking(threads_.get_executor(), compare);
  }

  JobStep open(const TargetTree* tree, JobProgress* progress) override {
    std::string warning;
    const Work work = [&]() -> mirror::FileResult<void> {
      if (auto opened = open_writer(); !opened) return opened;
      adopt(*tree);
      if (!tree->manifest) return {};
      entries_ = tree->manifest->entries_without_bytes();
      const auto added = writer_->add_entries(entries_);
      if (!added) return added.error();
      warning = *added;
      return {};
    };
    JobOutcome outcome = co_await on_worker(work);
    if (!warning.empty()) progress->warn(warning);
    co_return outcome;
  }

  JobStep begin(std::size_t file, std::vector<mirror::PlacedFile> placed) override {
    File& slot = files_[file];
    slot.placed = std::move(placed);
    return on_worker([this, &slot]() -> mirror::FileResult<void> {
      slot.open.reset();
      auto opened = mirror::BlobFiles::open(*writer_, slot.placed);
      if (!opened) return opened.error();
      if (!opened->is_complete())
        slot.open = std::make_unique<mirror::BlobFiles>(std::move(*opened));
      return {};
    });
  }

  [[nodiscard]] bool needs(std::size_t file) const override {
    return files_.at(file).open != nullptr;
  }

  JobStep write(std::size_t file, content::BodyPart part) override {
    return on_worker([&open = files_.at(file).open, part] {
      auto written = part.descriptor < 0
                         ? open->write(part.memory.first(part.size))
                         : open->write(part.descriptor, part.file_offset, part.size);
      if (written && open->is_complete()) open.reset();
      return written;
    });
  }

  JobStep close(bool is_complete) override {
    return on_worker([this, is_complete] {
      const auto writer = std::move(writer_);
      std::vector<mirror::TreeFile> entries = std::exchange(entries_, {});
      for (auto& [index, file] : std::exchange(files_, {})) {
        WAGGLE_ASSERT(!is_complete || !file.open);
        for (mirror::PlacedFile& placed : file.placed) entries.push_back(std::move(placed.file));
      }
      auto result = is_complete ? writer->publish(entries) : mirror::FileResult<void>();
      if (!result && result.error().is_full) full_disk_ = result.error();
      if (writer && full_disk_) static_cast<void>(writer->give_up(*full_disk_));
      return result;
    });
  }

  void interrupt() override { is_interrupted_ = true; }

 private:
  static constexpr std::size_t thread_count = 4;
  using Work = std::function<mirror::FileResult<void>()>;
  struct File {
    std::vector<mirror::PlacedFile> placed;
    std::unique_ptr<mirror::BlobFiles> open;  ///< null once all of them are staged
  };

  mirror::FileResult<void> open_writer() {
    if (writer_) return {};
    auto opened = mirror::TreeWriter::open_below(directory_.root, directory_.relative, options_);
    if (!opened) return opened.error();
    writer_ = std::make_unique<mirror::TreeWriter>(std::move(*opened));
    return {};
  }

  void adopt(const TargetTree& tree) {
    writer_->set_rights(tree.sole_reader ? mirror::TreeRights{0700, true, tree.sole_reader}
                                         : mirror::TreeRights::world_readable());
    writer_->set_guard(tree.guard);
  }

  JobStep on_worker(Work work) {
    mirror::FileResult<void> result;
    const std::function<bool()> run = [&] { return (result = work()).has_value(); };
    co_await run_blocking(threads_.get_executor(), run);
    if (result) co_return std::nullopt;
    if (result.error().is_full) full_disk_ = result.error();
    co_return Trouble(result.error().message,
                      result.error().is_corrupt ? Trouble::Retry::later : Trouble::Retry::never);
  }

  WarmDirectory directory_;
  mirror::TreeOptions options_{mirror::TreeRights::world_readable()};
  std::atomic<bool> is_interrupted_ = false;
  std::unique_ptr<mirror::TreeWriter> writer_;
  std::vector<mirror::TreeFile> entries_;  ///< without bytes
  std::map<std::size_t, File> files_;
  std::optional<mirror::FileError> full_disk_;
  boost::asio::thread_pool threads_{thread_count};
};

}  // namespace

std::shared_ptr<JobTarget> make_directory_target(WarmDirectory directory,
                                                 const std::string& data_dir) {
  return std::make_shared<DirectoryTarget>(std::move(directory), data_dir);
}

}  // namespace waggle::node
