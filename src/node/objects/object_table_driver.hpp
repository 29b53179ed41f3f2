// The table of local buckets on the daemon's thread: connects the sans-IO core (objects/) to the
// cluster, the cache and the journal file. Mechanism: docs/design/local-buckets.md.
#pragma once

#include "content/blob_store.hpp"
#include "content/object_table.hpp"
#include "objects/table_status.hpp"

#include <boost/asio/any_io_executor.hpp>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

struct Config;
class CoreLoop;
class PayloadDriver;

class ObjectTableDriver final : public content::ObjectTable {
 public:
  /// All must outlive the object.
  struct Deps {
    const Config& config;
    CoreLoop& core;
    content::BlobStore& store;
    PayloadDriver& payload;
  };
  using Status = objects::TableStatus;

  /// Reads the journal and holds this node's replicas. The cache must be scanned after this call
  /// and before the executor runs.
  /// @throws StartError if the journal cannot be used
  ObjectTableDriver(const boost::asio::any_io_executor& executor, const Deps& deps);
  ~ObjectTableDriver() override;

  /// Takes time in proportion to the number of spaces and holder sets, not of objects.
  [[nodiscard]] Status status() const;

  [[nodiscard]] bool is_synced() const override;
  [[nodiscard]] Object find(std::string_view space, std::string_view key) const override;
  void scan(std::string_view space, std::string_view first_key,
            const Visitor& visit) const override;
  void locate(std::string_view space, std::string_view key, const content::Piece& piece) override;
  void put(std::string space, std::string key, content::StoredObject object,
           std::string_view placement, Written done) override;
  void remove(std::string space, std::vector<std::string> keys, Written done) override;

 private:
  class Impl;
  std::shared_ptr<Impl> impl_;
};

}  // namespace waggle::node
