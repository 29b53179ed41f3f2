// waggle put: one PUT, or a multipart upload with several parts at once. A regular file is read as
// it is sent; each part of a pipe is held in memory, so that it can be sent again.
#include "base/io/descriptor_driver.hpp"
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/get/local_node_driver.hpp"
#include "cli/objects/object_verbs.hpp"
#include "cli/objects/s3_client_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "trees/file_error.hpp"
#include "trees/file_names.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>
#include <pugixml.hpp>

#include <algorithm>
#include <map>
#include <mutex>
#include <optional>
#include <sstream>
#include <utility>

namespace waggle::cli {
namespace {

using mirror::FileError;
using mirror::FileResult;

struct UploadPart {
  std::uint64_t number = 0;  ///< from 1; 0: there are no more parts
  Bytes memory{};            ///< of a pipe
  MirrorBody file{};         ///< of a regular file
  bool is_last = false;      ///< a pipe may also end without it

  [[nodiscard]] MirrorBody body() const { return memory.empty() ? file : MirrorBody{{memory}}; }
};

/// Cuts the input into parts. One call at a time.
class PartReader {
 public:
  PartReader(Descriptor input, const struct stat& status, std::uint64_t part_bytes)
      : input_(std::move(input)), status_(status), part_bytes_(part_bytes) {
    // Files of /proc claim to be empty, and standard input may not be at its beginning.
    if (S_ISREG(status.st_mode) && status.st_size > 0 && ::lseek(input_.get(), 0, SEEK_CUR) == 0)
      size_ = static_cast<std::uint64_t>(status.st_size);
    if (size_) part_bytes_ = std::max(part_bytes_, ((*size_ - 1) / put_parts_max) + 1);
  }

  FileResult<UploadPart> next() {
    if (has_ended_) return UploadPart();
    UploadPart part{++count_};
    if (size_) {
      part.file = {{}, input_.get(), offset_, std::min(part_bytes_, *size_ - offset_)};
      has_ended_ = offset_ + part.file.file_bytes == *size_;
    } else if (const auto read = read_pipe(part.memory); !read) {
      return read.error();
    }
    if (part.body().size() == 0 && count_ > 1) return UploadPart();
    if (count_ > put_parts_max)
      return FileError{"the input has more parts than the limit of 10000; raise --part-size"};
    offset_ += part.body().size();
    part.is_last = has_ended_;
    return part;
  }

  [[nodiscard]] std::uint64_t read_bytes() const { return offset_; }
  [[nodiscard]] std::optional<std::uint64_t> size() const { return size_; }

  [[nodiscard]] bool was_modified() const {
    struct stat now {};
    return size_ && ::fstat(input_.get(), &now) == 0 &&
           (now.st_size != status_.st_size || now.st_mtim.tv_sec != status_.st_mtim.tv_sec ||
            now.st_mtim.tv_nsec != status_.st_mtim.tv_nsec);
  }

 private:
  FileResult<void> read_pipe(Bytes& bytes) {
    Bytes piece(256 * limits::KiB);
    bytes.reserve(part_bytes_);
    while (bytes.size() < part_bytes_ && !has_ended_ && !is_interrupted()) {
      pollfd readable{input_.get(), POLLIN, 0};
      if (::poll(&readable, 1, 200) <= 0) continue;
      const ssize_t count =
          ::read(input_.get(), piece.data(),
                 std::min<std::uint64_t>(piece.size(), part_bytes_ - bytes.size()));
      if (count < 0 && (errno == EINTR || errno == EAGAIN)) continue;
      if (count < 0) return FileError{"cannot read the input: " + last_system_error().message()};
      bytes.insert(bytes.end(), piece.begin(), piece.begin() + count);
      has_ended_ = count == 0;
    }
    // Ctrl-C also ends the program that writes, which looks like the end of its output.
    if (is_interrupted()) return FileError{"interrupted"};
    return {};
  }

  Descriptor input_;
  struct stat status_;
  std::uint64_t part_bytes_;
  std::optional<std::uint64_t> size_;  ///< nullopt: read like a pipe
  std::uint64_t offset_ = 0;
  std::uint64_t count_ = 0;
  bool has_ended_ = false;
};

FileResult<PartReader> open_upload_input(const PutOptions& put) {
  Descriptor input(put.file == "-" ? ::fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
                                   : ::open(put.file.c_str(), O_RDONLY | O_CLOEXEC));
  struct stat status {};
  if (!input.is_open() || ::fstat(input.get(), &status) != 0) {
    const std::string why = last_system_error().message();
    return FileError{"cannot read " + mirror::quote_name(put.file) + ": " + why};
  }
  if (S_ISDIR(status.st_mode))
    return FileError{mirror::quote_name(put.file) + " is a directory; put uploads one file"};
  return PartReader(std::move(input), status, put.part_bytes);
}

std::string upload_answer_field(const std::string& xml, const char* name) {
  pugi::xml_document document;
  document.load_buffer(xml.data(), xml.size());
  return document.document_element().child_value(name);
}

class Upload {
 public:
  Upload(const MirrorAccess& access, mirror::s3::ObjectName name, PartReader& parts, unsigned jobs,
         Progress& progress)
      : name_(std::move(name)),
        parts_(parts),
        jobs_(jobs),
        progress_(progress),
        client_(access, progress_, is_interrupted) {}

  FileResult<void> run() {
    progress_.set_totals(parts_.size().value_or(0), 1);
    auto first = parts_.next();
    if (!first) return first.error();
    if (first->is_last) {
      const auto answer = client_.call({"PUT", target({}), {}, counted_body(*first)});
      if (!answer) return answer.error();
      etag_ = answer->head.header("etag");
      return {};
    }
    first_ = std::move(*first);
    const auto begun = client_.call({"POST", target({{"uploads", ""}})});
    if (!begun) return begun.error();
    id_ = upload_answer_field(begun->body, "UploadId");
    if (id_.empty()) return FileError{client_.access().shown() + " is not an S3 server"};
    auto sent = send_parts();
    if (!sent)
      static_cast<void>(
          MirrorConnection(client_.access()).request({"DELETE", target({{"uploadId", id_}})}));
    return sent;
  }

  [[nodiscard]] const std::string& etag() const { return etag_; }
  [[nodiscard]] std::size_t part_count() const { return std::max<std::size_t>(etags_.size(), 1); }

 private:
  [[nodiscard]] std::string target(const mirror::s3::Fields& query) const {
    return mirror::s3::encode_target(name_, query);
  }

  /// Bytes that are sent again count once.
  [[nodiscard]] MirrorBody counted_body(const UploadPart& part) {
    MirrorBody body = part.body();
    body.on_sent = [this, counted = std::uint64_t{0}](std::uint64_t sent) mutable {
      if (sent > counted) progress_.add_fetched(sent - counted);
      counted = std::max(counted, sent);
    };
    return body;
  }

  FileResult<void> send_parts() {
    const auto sent = run_clients(client_.access(), progress_, jobs_,
                                  [this](MirrorClient& client) { return send_part(client); });
    if (!sent) return sent.error();
    if (parts_.was_modified())
      return FileError{"the file was changed during the upload; try again"};
    const std::string list = part_list();
    const auto done = client_.call({"POST", target({{"uploadId", id_}}), {}, {{as_bytes(list)}}});
    if (!done) return done.error();
    // S3 may report this failure after the status 200.
    const std::string problem = mirror::s3::describe_error_xml(done->body);
    if (!problem.empty()) return FileError{mirror::quote_name(problem)};
    etag_ = upload_answer_field(done->body, "ETag");
    return {};
  }

  FileResult<UploadPart> take_part() {
    const std::scoped_lock lock(parts_mutex_);
    if (first_.number != 0) return std::exchange(first_, {});
    return parts_.next();
  }

  FileResult<Step> send_part(MirrorClient& client) {
    const auto part = take_part();
    if (!part) return part.error();
    if (part->number == 0) return Step::end;
    const std::string place =
        target({{"partNumber", std::to_string(part->number)}, {"uploadId", id_}});
    const auto answer = client.call({"PUT", place, {}, counted_body(*part)});
    if (!answer) return answer.error();

    const std::scoped_lock lock(etags_mutex_);
    etags_[part->number] = answer->head.header("etag");
    return Step::more;
  }

  [[nodiscard]] std::string part_list() const {
    pugi::xml_document document;
    pugi::xml_node list = document.append_child("CompleteMultipartUpload");
    for (const auto& [number, etag] : etags_) {
      pugi::xml_node part = list.append_child("Part");
      part.append_child("PartNumber").text() = std::to_string(number).c_str();
      part.append_child("ETag").text() = etag.c_str();
    }
    std::ostringstream text;
    document.save(text, "", pugi::format_raw);
    return text.str();
  }

  mirror::s3::ObjectName name_;
  std::mutex parts_mutex_;  ///< for parts_ and first_
  PartReader& parts_;
  UploadPart first_;
  unsigned jobs_;
  Progress& progress_;
  MirrorClient client_;
  std::string id_;    ///< of the multipart upload
  std::string etag_;  ///< of the object
  std::mutex etags_mutex_;
  std::map<std::uint64_t, std::string> etags_;  ///< by part number
};

FileResult<void> put_object(const Options& options, const PutOptions& put,
                            const mirror::ObjectReference& object) {
  auto parts = open_upload_input(put);
  if (!parts) return parts.error();
  GetOptions where;
  where.endpoint = put.endpoint;
  const auto node = find_local_node(options, where, MirrorKind::objects);
  if (!node) return node.error();
  catch_interruption();
  Progress progress(options, "uploading " + object.shown());
  if (put.file == "-" && ::isatty(STDIN_FILENO) == 1) progress.clear();
  Upload upload(node->access, {object.bucket, object.key}, *parts, put.jobs, progress);
  const auto sent = upload.run();
  progress.clear();
  const std::string shown = mirror::quote_name(object.shown());
  if (!sent) {
    std::string message = shown + ": " + (is_interrupted() ? "interrupted" : sent.error().message);
    if (sent.error().message.starts_with("NoSuchBucket")) {
      message += fmt::format(
          "\n  make a local bucket with `curl -X PUT {}/{}`, or name a backed one in "
          "objects.buckets",
          node->access.shown(), object.bucket);
    }
    return FileError{message};
  }
  std::string etag = upload.etag();
  std::erase(etag, '"');
  if (!options.json) {
    fmt::print("{}: {} in {}\n", shown.substr(1, shown.size() - 2),
               format_bytes(parts->read_bytes()), format_seconds(progress.seconds()));
    return {};
  }
  const nlohmann::ordered_json result = {{"object", object.shown()},
                                         {"size", parts->read_bytes()},
                                         {"etag", etag},
                                         {"parts", upload.part_count()}};
  print_json(result);
  return {};
}

}  // namespace

int run_put(const Options& options, const PutOptions& put) {
  auto object = mirror::ObjectReference::parse(put.object);
  if (!object || object->is_url()) {
    print_error(fmt::format("{} is not s3://BUCKET/KEY",
                            quote_argument(put.object.substr(0, put.object.find('?')))));
    return exit_usage;
  }
  if (object->is_directory() && put.file == "-") {
    print_error("standard input has no file name; give a key that does not end in /");
    return exit_usage;
  }
  if (object->is_directory()) object->key += put.file.substr(put.file.rfind('/') + 1);
  const auto done = put_object(options, put, *object);
  if (!done) print_error(done.error().message);
  return done ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
