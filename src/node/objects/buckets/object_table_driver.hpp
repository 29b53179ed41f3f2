// The table of local buckets on the daemon's thread: connects the sans-IO core (table/) to the
// cluster, the cache and the journal file. Mechanism: docs/internals/local-buckets.md.
#pragma once

#include "content/blob_store.hpp"
#include "content/object_table.hpp"
#include "table/table_status.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace waggle::node {

struct Config;
class CacheWriters;
class CoreLoop;
class LocalBlobs;
class PayloadDriver;

class ObjectTableDriver final : public content::ObjectTable {
 public:
  /// All must outlive the object.
  struct Deps {
    const Config& config;
    CoreLoop& core;
    content::BlobStore& store;
    PayloadDriver& payload;
    LocalBlobs& local;
    CacheWriters& writers;
  };
  using Status = objects::TableStatus;

  /// Reads the journal and holds this node's replicas. The cache must be scanned after this call
  /// and before the executor runs.
  /// @throws StartError if the journal cannot be used
  ObjectTableDriver(const boost::asio::any_io_executor& executor, const Deps& deps);
  ~ObjectTableDriver() override;

  /// These four as in objects::TableCore. `done` runs after the call has returned.
  void refresh_status(std::function<void()> done);
  [[nodiscard]] Status status() const;
  void begin_handover();
  void cancel_handover();
  [[nodiscard]] objects::HandoverStatus handover() const;
  /// The spaces and keys of the first lost objects. Walks the table.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> lost(std::size_t count_max) const;
  /// For the bodies of uploads. The writers must be destroyed before this object.
  [[nodiscard]] content::BlobWriters& upload_writers();

  [[nodiscard]] bool is_synced() const override;
  [[nodiscard]] Object find(std::string_view space, std::string_view key) const override;
  [[nodiscard]] bool is_deleted(std::string_view space, std::string_view key) const override;
  [[nodiscard]] std::vector<std::string> spaces() const override;
  void scan_deleted(std::string_view space,
                    const std::function<void(std::string_view key)>& visit) const override;
  void scan(std::string_view space, std::string_view first_key,
            const Visitor& visit) const override;
  void locate(std::string_view space, std::string_view key, const content::Piece& piece) override;
  void put(std::string space, std::string key, content::StoredObject object,
           std::string_view placement, Written done) override;
  void remove(std::string space, std::vector<std::string> keys, Written done) override;
  [[nodiscard]] Lock lock(std::string_view name, std::function<void()> granted) override;
  [[nodiscard]] bool is_responsible(std::string_view name) const override;
  [[nodiscard]] std::uint64_t now_ms() override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace waggle::node
