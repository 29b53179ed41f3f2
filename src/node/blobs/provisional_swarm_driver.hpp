// The node's ProvisionalBlob: opens readers of a provisional swarm, and prepares its commit.
#pragma once

#include "content/provisional_blob_driver.hpp"
#include "node/access/access_gate_driver.hpp"
#include "node/blobs/swarm_reader_driver.hpp"
#include "node/core/distributor.hpp"

#include <map>

namespace waggle::node {

class ProvisionalSwarm final : public content::ProvisionalBlob {
 public:
  /// All must outlive the object.
  struct Deps {
    SwarmReader::Deps swarm;
    Distributor& distributor;
    AccessGate& gate;
    std::map<SwarmId, ProvisionalSwarm*>& owners;  ///< it is listed there under its current swarm
    std::function<std::optional<SwarmId>(const content::BlobRef&, const std::string& origin)> join;
  };

  ProvisionalSwarm(Deps deps, content::Callback<Digest> on_end)
      : deps_(std::move(deps)), on_end_(std::move(on_end)) {}
  ~ProvisionalSwarm() override;
  ProvisionalSwarm(const ProvisionalSwarm&) = delete;
  ProvisionalSwarm& operator=(const ProvisionalSwarm&) = delete;

  [[nodiscard]] std::unique_ptr<content::BlobReader> open(
      const content::BlobRef& blob, const std::optional<mirror::RangeSpec>& range) override;
  void feed(const mirror::ByteRange& chunks) override;
  void mark_continued() override;
  [[nodiscard]] bool is_under_way() const override;
  [[nodiscard]] bool has_bytes() const override { return status().have_bytes > 0; }
  [[nodiscard]] bool is_fetched_here() const override { return is_fetched_here_; }

  // Events of the exchange.
  /// Before the commit begins, so that the blob is never without its hold and its provenance.
  void named(const Digest& digest);
  void committed() {
    if (digest_) on_end_(*digest_);
  }
  void failed(const boost::system::error_code& error);

 private:
  [[nodiscard]] transfer::SwarmStatus status() const;
  [[nodiscard]] cache::CopyKind kind() const;
  void leave_swarm();

  Deps deps_;
  content::Callback<Digest> on_end_;
  SwarmId swarm_{};
  content::BlobRef blob_;
  std::string origin_;
  bool is_fetched_here_ = false;
  std::optional<Digest> digest_;
  Inventory::Hold hold_;
};

}  // namespace waggle::node
