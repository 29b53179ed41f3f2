// An error with `X-Waggle-Source: upstream` is that of an origin which is alive.
#include "cli/get/mirror_client_driver.hpp"

#include "base/files/json_text.hpp"
#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "http/range.hpp"
#include "mirror/huggingface/hub_document.hpp"
#include "objects/s3/listing.hpp"
#include "objects/s3/opaque_etags.hpp"
#include "trees/file_names.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <thread>
#include <utility>

namespace waggle::cli {
namespace {

/// 25 s in all, enough for waggled to restart.
constexpr BackoffPolicy reconnect_policy{.delay_min = std::chrono::milliseconds(100),
                                         .retries_max = 8};
/// The mirror has already retried whatever made it answer 5xx or break a body.
constexpr BackoffPolicy mirror_failure_policy{.delay_min = std::chrono::milliseconds(100),
                                              .retries_max = 4};

constexpr Duration silent_retries_max = std::chrono::seconds(5);

/// The message of a Hub error, {"error": TEXT}, of a registry's, {"errors": [{"message": TEXT}]},
/// of /blobs, {"error": {"message": TEXT, "hint": TEXT}}, or of S3.
std::string server_message(const MirrorHead& head, const std::string& body) {
  const auto json = parse_ordered_json(body);
  for (const char* place : {"/error", "/errors/0/message"}) {
    const nlohmann::ordered_json::json_pointer pointer(place);
    if (json.contains(pointer) && json[pointer].is_string()) return json[pointer];
  }
  if (json.contains("error") && json["error"].is_object()) {
    const std::string hint = json["error"].value("hint", "");
    return json["error"].value("message", "") + (hint.empty() ? "" : "; " + hint);
  }
  const std::string s3_error = mirror::s3::describe_error_xml(body);
  return s3_error.empty() ? head.header("x-error-message") : s3_error;
}

std::optional<ObjectVersion> version_in(const MirrorHead& head) {
  const auto range = mirror::parse_content_range(head.header("content-range"));
  unsigned long long size = range ? range->total.value_or(0) : 0;
  if (!range && !mirror::parse_decimal(head.header("content-length"), size)) return std::nullopt;
  const std::string etag = head.header("etag");
  return ObjectVersion{size, etag.starts_with("W/") ? "" : etag};
}

std::chrono::seconds retry_after_of(const MirrorHead& head) {
  unsigned long long seconds = 0;
  if (!mirror::parse_decimal(head.header("retry-after"), seconds)) seconds = 2;
  return std::chrono::seconds(std::clamp(seconds, 1ULL, 86'400ULL));
}

/// nullopt if the answer is final.
std::optional<Setback> setback_of(const MirrorHead& head, std::string_view message) {
  if (head.status == 429) return Setback::throttled;
  if (head.status < 500 || head.status == 501) return std::nullopt;
  if (head.header("x-waggle-source") == "upstream" || message.starts_with("SlowDown"))
    return Setback::passing;
  return head.status == 503 || head.status == 504 ? std::optional(Setback::brief) : std::nullopt;
}

}  // namespace

MirrorClient::MirrorClient(const MirrorAccess& access, Progress& progress,
                           const std::function<bool()>& is_cancelled)
    : access_(access),
      progress_(progress),
      is_cancelled_(is_cancelled),
      connection_(access, is_cancelled),
      retries_(mirror_failure_policy),
      reconnects_(reconnect_policy) {}

bool MirrorClient::sleeps(Duration duration) const {
  const auto end = std::chrono::steady_clock::now() + duration;
  while (!is_cancelled_ || !is_cancelled_()) {
    if (std::chrono::steady_clock::now() >= end) return true;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return false;
}

bool MirrorClient::backs_off(Setback setback, Duration asked) {
  const auto delay = retries_.after(steady_now(), setback, asked);
  if (delay && setback == Setback::throttled) {
    progress_.say(fmt::format("the server limits the request rate; waiting {} s",
                              std::chrono::ceil<std::chrono::seconds>(*delay).count()));
  }
  return delay && sleeps(*delay);
}

Result<void> MirrorClient::read_body(std::string& body) {
  while (body.size() <= mirror::hub_document_bytes_max) {
    const auto piece = connection_.read();
    if (!piece) return piece.error();
    if (piece->empty()) return {};
    body += as_text(*piece);
  }
  return BaseError::limit_exceeded;
}

mirror::FileError MirrorClient::refusal(const MirrorHead& head) {
  std::string body;
  static_cast<void>(read_body(body));
  std::string message = server_message(head, body);
  if (message.starts_with("waggle: ")) message.erase(0, 8);
  message = mirror::quote_name(message);
  message = message.substr(1, message.size() - 2);
  if (message.empty()) message = "the mirror at " + access_.shown() + " refused the request";
  message += fmt::format(" (HTTP {})", head.status);
  if (head.status / 100 == 3)
    message += "\n  redirects are not followed; is that waggled's address?";
  if (head.status == 401 && access_.token.empty() && head.header("www-authenticate").empty())
    message += "\n  no token was sent; set HF_TOKEN or run `hf auth login`";
  return {message};
}

mirror::FileResult<MirrorHead> MirrorClient::start(const MirrorRequest& request) {
  for (bool has_told = false;;) {
    const auto head = connection_.request(request);
    if (!head && head.error() == BaseError::truncated)
      return mirror::FileError{"the file cannot be read to its end; was it changed meanwhile?"};
    if (!head) {
      const bool may_return =
          access_.has_answered && head.error() != boost::system::errc::timed_out;
      if (may_return && !reconnects_.is_exhausted() && sleeps(reconnects_.next_delay())) continue;
      return mirror::FileError{fmt::format("cannot reach the mirror at {}: {}", access_.shown(),
                                           head.error().message())};
    }
    access_.has_answered = true;
    reconnects_.reset();
    if (head->status / 100 == 2) return *head;
    mirror::FileError error = refusal(*head);
    const auto setback = setback_of(*head, error.message);
    if (retries_.failing_for(steady_now()) >= silent_retries_max && !std::exchange(has_told, true))
      progress_.say(error.message + "; trying again");
    const Duration asked = head->status == 429 ? retry_after_of(*head) : Duration();
    if (!setback || !backs_off(*setback, asked)) return error;
  }
}

mirror::FileResult<MirrorHead> MirrorClient::head(const std::string& target) {
  retries_.note_progress();
  return start({"HEAD", target});
}

mirror::FileResult<ObjectVersion> MirrorClient::describe(const std::string& target) {
  auto answer = head(target);
  // Only the refusal of a GET has a body that says why.
  if (!answer && access_.has_answered) answer = start({"GET", target});
  if (!answer) return answer.error();
  const auto version = version_in(*answer);
  if (!version)
    return mirror::FileError{"the server sent no Content-Length, which get needs; use curl"};
  return *version;
}

mirror::FileResult<MirrorDocument> MirrorClient::document(const std::string& target) {
  return call({"GET", target});
}

mirror::FileResult<MirrorDocument> MirrorClient::call(const MirrorRequest& request) {
  for (retries_.note_progress();;) {
    const auto head = start(request);
    if (!head) return head.error();
    MirrorDocument document{*head, {}};
    const auto read = read_body(document.body);
    if (read) return document;
    if (read.error() == BaseError::limit_exceeded)
      return mirror::FileError{"the Hub's answer is larger than the limit of 32 MiB"};
    if (!backs_off(Setback::brief))
      return mirror::FileError{"the mirror's answer was cut short: " + read.error().message() +
                               "; see waggled's log"};
  }
}

mirror::FileResult<void> MirrorClient::resume(const std::string& target, std::uint64_t size,
                                              const DownloadSink& file,
                                              const std::optional<std::string>& etag) {
  MirrorRequest request{"GET", target};
  const std::uint64_t offset = etag && etag->empty() ? 0 : file.size();
  if (offset > 0) request.headers.emplace_back("Range", fmt::format("bytes={}-", offset));
  const auto head = start(request);
  if (!head) return head.error();
  if (etag) {
    const auto version = version_in(*head);
    // The node may have been upgraded from 0.5.0 meanwhile.
    using mirror::s3::without_part_counts;
    if (!version || version->size != size ||
        (!etag->empty() && without_part_counts(version->etag) != without_part_counts(*etag)))
      return mirror::FileError{"the object was overwritten during the download; try again", true};
  }
  if (head->status == 200) {
    progress_.drop(file.size());
    if (auto restarted = file.restart(); !restarted) return restarted;
  }
  if (file.on_response) file.on_response(*head);
  if (head->status == 200) return {};
  const auto range = mirror::parse_content_range(head->header("content-range"));
  if (!range || !range->range || range->range->first != file.size())
    return mirror::FileError{
        "the mirror sent a different range than was requested; see waggled's log"};
  return {};
}

mirror::FileResult<void> MirrorClient::download(const std::string& target, std::uint64_t size,
                                                const DownloadSink& file,
                                                const std::optional<std::string>& etag) {
  retries_.note_progress();
  for (std::uint64_t furthest = file.size(); file.size() < size;) {
    if (auto resumed = resume(target, size, file, etag); !resumed) return resumed;
    auto piece = connection_.read();
    for (; piece && !piece->empty(); piece = connection_.read()) {
      const std::uint64_t before = file.size();
      const auto appended = file.append(*piece);
      if (!appended && appended.error().is_corrupt) progress_.drop(before);
      if (!appended) return appended;
      progress_.add_fetched(piece->size());
    }
    if (file.size() > furthest) retries_.note_progress();
    furthest = std::max(furthest, file.size());
    if (file.size() < size && !backs_off(Setback::brief)) {
      return mirror::FileError{fmt::format(
          "the mirror keeps ending the file after {} of {} bytes; waggled's log says why",
          file.size(), size)};
    }
  }
  return {};
}

}  // namespace waggle::cli
