// Finds out which version an object has: from memory, from its record, or from the server, which
// one node asks for the whole cluster.
#pragma once

#include "content/segments/version_probe_driver.hpp"
#include "content/shared_lookups.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

namespace waggle::mirror {

/// All calls on the executor's thread.
class ObjectVersions {
 public:
  /// Beyond this the oldest entry is dropped, and its object is looked up again.
  static constexpr std::size_t entries_max = 32'768;

  /// @param lookups  must outlive the object
  ObjectVersions(boost::asio::any_io_executor executor, content::SharedLookups& lookups,
                 VersionProbe::Deps deps);
  ~ObjectVersions();
  ObjectVersions(const ObjectVersions&) = delete;
  ObjectVersions& operator=(const ObjectVersions&) = delete;

  boost::asio::awaitable<Resolution> resolve(std::shared_ptr<const ObjectSource> source,
                                             ReadIntent intent);
  /// No version in memory is valid any more; records stay.
  void expire_all();
  /// The object has changed: this node's next resolve() asks the server, and no record is current.
  void forget(const ObjectSource& source);
  /// A listing has named these versions, by ObjectSource::name(). They have no headers.
  /// @param at  when the listing was asked for
  void listed(std::span<const std::pair<Digest, ObjectVersion>> objects, TimePoint at);
  /// For some minutes resolve() gives no version, so that readers pass the object through.
  void mark_unshareable(const ObjectSource& source);

 private:
  struct Flight;
  struct Entry {
    Resolution resolution;  ///< without an excerpt
    TimePoint valid_until{};
    bool must_ask_server = false;
  };

  /// A server that has let a request wait in vain.
  struct Hang {
    TimePoint seen{};
    bool is_being_checked = false;
  };

  boost::asio::awaitable<void> run(std::shared_ptr<Flight> flight);
  /// Returns true if the last version is served without a request. One flight that nobody waits for
  /// then asks the server.
  bool pass_over_hang(Flight& flight);
  boost::asio::awaitable<void> check_hang(std::shared_ptr<Flight> flight);
  /// Returns true if the record is recent enough.
  boost::asio::awaitable<bool> recall(std::shared_ptr<Flight> flight);
  /// Returns true if another node's answer is enough.
  boost::asio::awaitable<bool> ask_cluster(std::shared_ptr<Flight> flight);
  boost::asio::awaitable<void> ask_server(std::shared_ptr<Flight> flight);
  /// Brings the record up to date with an answer of the server or of another node.
  void update_record(Flight& flight);
  void land(const std::shared_ptr<Flight>& flight);
  Entry& entry_of(const Digest& name);

  boost::asio::any_io_executor executor_;
  content::SharedLookups& lookups_;
  VersionProbe::Deps deps_;
  std::optional<TimePoint> listed_at_;  ///< of the latest listing through this node
  std::map<std::string, Hang> hangs_;   ///< by ObjectSource::server
  // By ObjectSource::name().
  std::unordered_map<Digest, Entry> entries_;
  std::deque<Digest> by_age_;
  std::multimap<Digest, std::shared_ptr<Flight>> flights_;
};

}  // namespace waggle::mirror
