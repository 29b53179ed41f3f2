// Runs the flights of the VersionTable: searches for records, shared lookups and requests.
#pragma once

#include "content/segments/version_probe_driver.hpp"
#include "content/shared_lookups.hpp"
#include "content/versions/cluster_writes_driver.hpp"
#include "content/versions/version_table.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <map>
#include <memory>
#include <span>
#include <utility>

namespace waggle::mirror {

/// All calls on the executor's thread.
class ObjectVersions {
 public:
  /// @param lookups, writes  must outlive the object
  ObjectVersions(boost::asio::any_io_executor executor, content::SharedLookups& lookups,
                 content::ClusterWrites& writes, VersionProbe::Deps deps);
  ~ObjectVersions();
  ObjectVersions(const ObjectVersions&) = delete;
  ObjectVersions& operator=(const ObjectVersions&) = delete;

  boost::asio::awaitable<Resolution> resolve(std::shared_ptr<const ObjectSource> source,
                                             ReadIntent intent);
  /// No version in memory and no shared answer is valid any more; records stay.
  void expire_all();
  /// As VersionTable::refute().
  void refute(const SourcedVersion& object) {
    table_.refute(object.source->name(), object.known->tag);
  }
  /// This node has written the object. Removes its record, and tells the directory and the
  /// registrar, which is where older members learn of it.
  void withdraw(const ObjectSource& source);
  /// A listing has named these versions, by ObjectSource::name(). They have no headers.
  /// @param at  when the listing was asked for
  void listed(std::span<const std::pair<Digest, ObjectVersion>> objects, TimePoint at);
  /// As VersionTable::mark_unshareable().
  void mark_unshareable(const ObjectSource& source);

 private:
  struct Flight;

  /// Adds a reader to the flight, and starts it if it is new.
  /// @param is_patient  the reader waits for a slow server
  void enter(const VersionTable::FlightId& id, std::shared_ptr<const ObjectSource> source,
             const ReadIntent& intent, content::Callback<Resolution> done, bool is_patient);
  boost::asio::awaitable<void> run(std::shared_ptr<Flight> flight);
  boost::asio::awaitable<void> find_record(Flight* flight);
  boost::asio::awaitable<void> ask_cluster(Flight* flight);
  boost::asio::awaitable<void> ask_server(Flight* flight);
  /// @param excerpt  of the answer
  void apply(const Flight& flight, const VersionTable::Effects& effects, const Excerpt& excerpt);
  void land(Flight& flight);

  boost::asio::any_io_executor executor_;
  content::SharedLookups& lookups_;
  const content::Freshness& freshness_;
  VersionProbe::Deps deps_;
  VersionTable table_;
  std::map<VersionTable::FlightId, std::shared_ptr<Flight>> flights_;
};

}  // namespace waggle::mirror
