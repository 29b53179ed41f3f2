// The threads of one disk and those who wait for them. A part of PayloadDriver.
#pragma once

#include "base/io/async_driver.hpp"
#include "http/open_files_driver.hpp"
#include "node/blobs/chunk_workers_driver.hpp"
#include "node/blobs/disk_waits.hpp"
#include "node/blobs/fetch/commit_backlog.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/thread_pool.hpp>

#include <utility>

namespace waggle::node {

/// No disk shares a thread or a queue with another, so one that hangs delays only its own blobs.
struct DiskWorkers {
  /// @param disk_count  the disks share the open files  @param threads  of each kind
  DiskWorkers(const boost::asio::any_io_executor& strand,
              const boost::asio::any_io_executor& calculators, cache::StoreDriver& store,
              std::size_t disk_count, std::size_t threads, CoreBatch batch)
      : backlog([disk_count] { return mirror::open_files_max() / disk_count; }),
        readers(threads),
        writers(threads),
        committers(threads),
        lifecycle(strand_of(writers.get_executor())),
        chunks({strand, writers.get_executor(), calculators, committers.get_executor()}, store,
               std::move(batch)) {}

  CommitBacklog backlog;
  DiskWaits read_waits;
  DiskWaits write_waits;
  bool are_reads_hung = false;
  boost::asio::thread_pool readers;
  boost::asio::thread_pool writers;
  boost::asio::thread_pool committers;
  /// Begins and ends of partials in the order they were asked for: a key that is closed and opened
  /// again must not meet itself.
  boost::asio::any_io_executor lifecycle;
  ChunkWorkers chunks;
};

}  // namespace waggle::node
