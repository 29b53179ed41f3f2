// The store gets only the keys that may be deleted, and no request if there are none.
#include "objects/api/granted_deletes_driver.hpp"

#include "objects/api/object_writes_driver.hpp"
#include "objects/s3/grant.hpp"
#include "objects/s3/xml.hpp"
#include "objects/s3/xml_document.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

/// Stands in for a call's body, which has been read, for as long as it lives.
class ReplayedBody final : public RequestBody {
 public:
  ReplayedBody(Call& call, std::string_view text)
      : call_(call), original_(std::exchange(call.body, this)), text_(text) {}
  ReplayedBody(const ReplayedBody&) = delete;
  ReplayedBody& operator=(const ReplayedBody&) = delete;
  ~ReplayedBody() override { call_.body = original_; }

  [[nodiscard]] std::optional<std::uint64_t> size() const override { return text_.size(); }
  [[nodiscard]] std::string payload_sha256() const override { return original_->payload_sha256(); }
  [[nodiscard]] const Fields& trailers() const override { return original_->trailers(); }

  boost::asio::awaitable<std::variant<std::size_t, Error>> read(MutableByteView buffer) override {
    const std::string_view piece = text_.substr(offset_, buffer.size());
    std::ranges::copy(as_bytes(piece), buffer.begin());
    offset_ += piece.size();
    co_return piece.size();
  }

 private:
  Call& call_;
  RequestBody* original_;
  std::string_view text_;
  std::size_t offset_ = 0;
};

}  // namespace

boost::asio::awaitable<std::optional<Error>> delete_granted(
    Call* call, const Grant* grant,
    std::function<boost::asio::awaitable<std::optional<Error>>()> forward) {
  const auto document = co_await read_document(call);
  if (const auto* error = std::get_if<Error>(&document)) co_return *error;
  const auto& text = std::get<std::string>(document);
  auto parsed = parse_delete_request(text);
  if (const auto* error = std::get_if<Error>(&parsed)) co_return *error;
  if (!is_plain_delete_request(text))
    co_return malformed_xml("UTF-8 without comments, CDATA, and unknown or repeated fields.");
  auto& request = std::get<DeleteRequest>(parsed);
  std::size_t refused_count = 0;
  for (Deletion& deletion : request.objects) {
    deletion.error = grant->check_object(Right::write, {call->request.name.bucket, deletion.key});
    if (deletion.error) ++refused_count;
  }
  if (refused_count < request.objects.size()) {
    ReplayedBody body(*call, text);
    if (refused_count > 0) call->partial_delete = &request;
    auto error = co_await forward();
    call->partial_delete = nullptr;
    co_return error;
  }
  const HeaderList no_headers;
  std::string result = delete_result_xml(request);
  co_await call->respond(200, no_headers, std::move(result));
  co_return std::nullopt;
}

}  // namespace waggle::mirror::s3
