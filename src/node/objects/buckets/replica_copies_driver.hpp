// Gets good copies of the pieces of objects into this node's store: from what the node has, or else
// from the nodes that have them.
#pragma once

#include "base/ids.hpp"
#include "base/time.hpp"
#include "content/blob_reader_driver.hpp"
#include "content/blob_store.hpp"
#include "content/blob_writer.hpp"
#include "table/host.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/steady_timer.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

namespace waggle::node {

class CoreLoop;
class LocalBlobs;
class ReplicaRestorer;

class ReplicaCopies {
 public:
  using Finished = std::function<void(objects::CopyId, objects::CopyResult)>;

  /// Why a file that is here need not be verified.
  enum class Trust : std::uint8_t {
    none,     ///< it is verified again, because it may have been damaged since its last check
    upload,   ///< this node has just written it
    replica,  ///< it was verified as a part of the object, and need only be readable
  };

  /// @param finished  runs from the executor, never inside a call
  ReplicaCopies(const boost::asio::any_io_executor& executor, CoreLoop& core,
                content::BlobStore& store, LocalBlobs& local, ReplicaRestorer& restorer,
                Finished finished);

  /// Neither call feeds the core loop before it returns.
  void start(objects::CopyId id, const content::Piece& piece, std::vector<NodeId> sources,
             bool is_repair, Trust trust);
  void cancel(objects::CopyId id);

 private:
  struct Copy {
    content::Piece piece;
    std::vector<NodeId> sources;
    bool is_repair = false;
    Trust trust = Trust::none;
    bool has_joined = false;  ///< the download was running already, so its file is read again too
    std::unique_ptr<content::BlobReader> reader{};
    std::uint64_t arrived_bytes = 0;
    TimePoint deadline = TimePoint::max();  ///< of the next progress
  };
  using Step = std::function<void(Copy&)>;

  /// Runs `step` from the executor, unless the copy has ended by then.
  void post(objects::CopyId id, Step step);
  void begin(objects::CopyId id, Copy& copy);
  /// Ends the copy if a byte of its file can be read, and else begins it without trust.
  void probe(objects::CopyId id, const content::Piece& piece);
  /// Begins the download.
  void open(objects::CopyId id, Copy& copy);
  content::Async<void> download(Copy* copy);
  void download_ended(objects::CopyId id, const Copy& copy, boost::system::error_code error);
  void finish(objects::CopyId id, objects::CopyResult result);
  /// Ends the copies that are stored or stalled, and sets the timer.
  void check();
  void check_within(Duration delay);

  CoreLoop& core_;
  content::BlobStore& store_;
  LocalBlobs& local_;
  ReplicaRestorer& restorer_;
  Finished finished_;
  boost::asio::steady_timer timer_;
  std::map<objects::CopyId, Copy> copies_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace waggle::node
