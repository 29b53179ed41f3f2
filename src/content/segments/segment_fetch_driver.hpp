// A segment on its way into this node, as its readers see it.
#pragma once

#include "content/blob_writer.hpp"
#include "content/segments/object_source_driver.hpp"

#include <boost/asio/steady_timer.hpp>

#include <memory>
#include <optional>
#include <vector>

namespace waggle::mirror {

/// It ends with `piece` or with `error`. What is not `filled` by then is with the piece's holders.
struct SegmentFetch {
  enum class Role : std::uint8_t {
    listener,  ///< takes the segment if another node fetches it
    asker,     ///< also asks for its lease
    fetcher,
  };

  SourcedVersion object;
  std::uint64_t index = 0;
  std::string lookup;  ///< see lookup_name()
  Role role = Role::listener;
  /// The first so many bytes can be read: from the file if there is one, else from `head`.
  std::uint64_t filled = 0;
  int descriptor = -1;
  std::shared_ptr<const void> file;  ///< keeps the descriptor open
  Bytes head;
  content::Source source = content::Source::upstream;
  std::optional<content::Piece> piece;
  boost::system::error_code error;
  /// If it reaches beyond the segment, the reader may take it for the next one once is_filled().
  std::shared_ptr<RangeStream> stream;
  /// Are canceled after each change.
  std::vector<std::weak_ptr<boost::asio::steady_timer>> watchers;

  [[nodiscard]] std::uint64_t size() const { return object.known->version.segment(index).size(); }
  [[nodiscard]] bool is_filled() const { return filled == size(); }
  [[nodiscard]] bool is_own() const { return role == Role::fetcher; }
  /// Names this version of the segment in the cluster.
  [[nodiscard]] static std::string lookup_name(const SourcedVersion& object, std::uint64_t index) {
    return segment_name(object.known->tag + object.source->identity, index);
  }
  void notify_watchers() const {
    for (const auto& watcher : watchers) {
      if (const auto timer = watcher.lock()) timer->cancel();
    }
  }
};

}  // namespace waggle::mirror
