// Source of the cache's layout: huggingface_hub's page "Understand caching".
#include "control/sources/models/model_import_driver.hpp"

#include "base/io/descriptor_driver.hpp"
#include "base/limits.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <set>

namespace waggle::node {

boost::asio::awaitable<std::string> ModelImport::check() {
  const auto error = std::make_shared<boost::system::error_code>();
  const std::function<bool()> enter = [error, path = directory_ + "/."] {
    if (::access(path.c_str(), X_OK) != 0) *error = last_system_error();
    return !*error;
  };
  const bool is_readable = co_await run_blocking(thread_.get_executor(), enter);
  if (is_readable) co_return "";
  co_return "waggled cannot read " + mirror::quote_name(directory_) + ": " + error->message() +
      "; --from needs a directory that its user may read and its sandbox shows";
}

boost::asio::awaitable<std::vector<std::string>> ModelImport::find(mirror::ModelReference model,
                                                                   std::string commit,
                                                                   mirror::TreeFile file) {
  const std::filesystem::path root = directory_;
  const auto paths = std::make_shared<std::vector<std::string>>(1, root / file.path);
  const std::string name = model.cache_folder();
  const auto add_folder = [&](const std::filesystem::path& folder) {
    paths->push_back(folder / "blobs" / file.hash);
    paths->push_back(folder / "snapshots" / commit / file.path);
  };
  add_folder(root);
  add_folder(root / name);
  add_folder(root / "hub" / name);
  const std::function<bool()> keep_fitting = [paths, size = file.size] {
    std::set<std::pair<dev_t, ino_t>> seen;
    std::erase_if(*paths, [&](const std::string& path) {
      struct stat status {};
      return ::stat(path.c_str(), &status) != 0 || !S_ISREG(status.st_mode) ||
             static_cast<std::uint64_t>(status.st_size) != size ||
             !seen.emplace(status.st_dev, status.st_ino).second;
    });
    return true;
  };
  co_await run_blocking(thread_.get_executor(), keep_fitting);
  co_return *paths;
}

JobStep ModelImport::read(std::string path, std::uint64_t size, JobBlobs::Sink sink) {
  Bytes block;
  Descriptor file;
  for (std::uint64_t at = 0; at < size; at += block.size()) {
    const std::function<bool()> fill = [&] {
      if (at == 0) file.reset(::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC));
      block.resize(std::min<std::uint64_t>(size - at, limits::MiB));
      return mirror::read_piece(file.get(), at, block);
    };
    const bool is_read = co_await run_blocking(thread_.get_executor(), fill);
    if (!is_read) co_return "it cannot be read";
    if (auto trouble = co_await sink(content::BodyPart::of(block))) co_return trouble;
  }
  co_return std::nullopt;
}

}  // namespace waggle::node
