// To the swarm, a changed object looks like a blob that the origin does not have.
#include "content/segments/segment_origin_driver.hpp"

#include "base/io/async_driver.hpp"
#include "http/client/forwarding_request_driver.hpp"
#include "http/error.hpp"

#include <algorithm>

namespace waggle::mirror {
namespace {

/// Presents a response about the object as one about its segment, and parks what it has beyond.
class SegmentResponse final : public ForwardingRequest {
 public:
  /// @param range  of the object; it begins where the response does
  /// @param response  without a request, one is made for its range
  SegmentResponse(SourcedVersion object, const ByteRange& range, ParkedResponses::Response response,
                  std::weak_ptr<ParkedResponses> parked)
      : ForwardingRequest(std::move(response.request)),
        object_(std::move(object)),
        rest_(range),
        reach_(response.unread.last),
        parked_(std::move(parked)),
        is_started_(inner_ != nullptr) {
    if (!inner_) inner_ = request_of(object_, response.unread);
  }

  boost::asio::awaitable<Result<UpstreamHead>> start() override {
    const ObjectVersion& version = object_.known->version;
    const ByteRange segment = version.segment(rest_.first / segment_bytes);
    Result<UpstreamHead> head = UpstreamHead{.is_counted = true};
    if (!is_started_) {
      head = co_await inner_->start();
      if (!head) co_return head;
      head->is_counted = object_.source->is_s3;
      const auto error = check_response(head, version, {rest_.first, reach_});
      if (error == MirrorError::changed) co_return UpstreamHead{.status = 404, .is_counted = true};
      if (error_of(head)) co_return head;
      if (error) co_return MirrorError::rejected;
    }
    head->status = 206;
    head->content_length = rest_.size();
    head->content_range = {ByteRange{rest_.first - segment.first, rest_.last - segment.first},
                           segment.size()};
    co_return head;
  }

  void cancel() override {
    if (inner_) inner_->cancel();
  }
  [[nodiscard]] std::uint64_t unread() const override { return inner_ ? inner_->unread() : 0; }
  [[nodiscard]] std::string refused() const override { return inner_ ? inner_->refused() : ""; }

 private:
  boost::asio::awaitable<Result<std::size_t>> read(MutableByteView buffer,
                                                   std::size_t bytes_min) override {
    if (!inner_) co_return 0;
    // The read after the last byte frees the connection.
    if (rest_.first <= rest_.last)
      buffer = buffer.first(std::min<std::uint64_t>(buffer.size(), rest_.size()));
    const auto count = co_await ForwardingRequest::read(buffer, std::min(bytes_min, buffer.size()));
    if (!count) co_return count;
    rest_.first += *count;
    const auto parked = parked_.lock();
    if (parked && rest_.first > rest_.last && rest_.first <= reach_)
      parked->park(object_, {std::move(inner_), {rest_.first, reach_}});
    co_return count;
  }

  SourcedVersion object_;
  ByteRange rest_;
  std::uint64_t reach_;
  std::weak_ptr<ParkedResponses> parked_;
  bool is_started_;
};

class SegmentOrigin final : public content::Origin {
 public:
  SegmentOrigin(SourcedVersion object, std::uint64_t index, std::weak_ptr<ParkedResponses> parked,
                std::uint64_t reach)
      : object_(std::move(object)),
        segment_(object_.known->version.segment(index)),
        parked_(std::move(parked)),
        reach_(std::max(reach, segment_.last)) {}

  [[nodiscard]] Result<std::string> id() const override { return object_.source->server; }
  [[nodiscard]] std::string host() const override { return object_.source->server; }
  [[nodiscard]] std::string name() const override { return object_.source->label.name; }
  [[nodiscard]] content::Supply supply() const override { return object_.source->supply; }
  [[nodiscard]] bool is_part() const override { return true; }
  [[nodiscard]] bool is_dataset() const override { return object_.source->is_dataset; }
  [[nodiscard]] bool is_server() const override { return false; }
  [[nodiscard]] bool is_same(const content::Origin& other) const override {
    const auto* segment = dynamic_cast<const SegmentOrigin*>(&other);
    return segment != nullptr && segment->object_.known == object_.known &&
           segment->segment_.first == segment_.first;
  }
  [[nodiscard]] boost::asio::awaitable<Result<UpstreamHead>> head() const override {
    co_return MirrorError::not_found;
  }
  [[nodiscard]] std::unique_ptr<UpstreamRequest> get(const std::optional<RangeSpec>& spec,
                                                     std::optional<std::uint64_t>) const override {
    const ByteRange part = resolve_range(spec.value_or(RangeSpec{}), segment_.size())
                               .value_or(ByteRange{0, segment_.size() - 1});
    const ByteRange range{segment_.first + part.first, segment_.first + part.last};
    ParkedResponses::Response response;
    if (const auto parked = parked_.lock()) response = parked->take(object_, range);
    if (!response.request)
      response.unread = {range.first, range.last == segment_.last ? reach_ : range.last};
    return std::make_unique<SegmentResponse>(object_, range, std::move(response), parked_);
  }
  [[nodiscard]] bool has_response_at(std::uint64_t offset) const override {
    const auto parked = parked_.lock();
    return parked && parked->reach(object_, segment_.first + offset);
  }
  /// Without holders the segment is fetched in a provisional swarm, which gives it a name again.
  [[nodiscard]] boost::system::error_code known_failure() const override {
    return MirrorError::not_found;
  }
  [[nodiscard]] bool may_deliver() const override { return true; }

 private:
  SourcedVersion object_;
  ByteRange segment_;
  std::weak_ptr<ParkedResponses> parked_;
  std::uint64_t reach_;
};

}  // namespace

void ParkedResponses::park(const SourcedVersion& object, Response response) {
  const Key key{object.name(), response.unread.first};
  const auto entry =
      entries_
          .insert_or_assign(
              key, Entry{std::move(response), boost::asio::steady_timer(executor_, time_max)})
          .first;
  on_timer(entry->second.expiry, [weak = weak_from_this(), key](boost::system::error_code taken) {
    if (const auto self = weak.lock(); self && !taken) self->entries_.erase(key);
  });
}

std::optional<std::uint64_t> ParkedResponses::reach(const SourcedVersion& object,
                                                    std::uint64_t offset) const {
  const auto found = entries_.empty() ? entries_.end() : entries_.find({object.name(), offset});
  if (found == entries_.end()) return std::nullopt;
  return found->second.response.unread.last;
}

ParkedResponses::Response ParkedResponses::take(const SourcedVersion& object,
                                                const ByteRange& range) {
  auto entry = entries_.extract({object.name(), range.first});
  if (entry.empty() || entry.mapped().response.unread.last < range.last) return {};
  return std::move(entry.mapped().response);
}

std::shared_ptr<const content::Origin> segment_origin(SourcedVersion object, std::uint64_t index,
                                                      std::weak_ptr<ParkedResponses> parked,
                                                      std::uint64_t reach) {
  return std::make_shared<SegmentOrigin>(std::move(object), index, std::move(parked), reach);
}

}  // namespace waggle::mirror
