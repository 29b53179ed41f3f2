// The node's ProvisionalBlob: the only reader of a provisional swarm.
#pragma once

#include "content/provisional_blob_driver.hpp"
#include "node/access/access_gate_driver.hpp"
#include "node/blobs/swarm_reader_driver.hpp"
#include "node/distributor.hpp"

#include <map>

namespace waggle::node {

class ProvisionalReader final : public content::ProvisionalBlob {
 public:
  /// All must outlive the reader.
  struct Deps {
    SwarmReader::Deps swarm;
    Distributor& distributor;
    AccessGate& gate;
    std::map<SwarmId, ProvisionalReader*>& readers;  ///< it is listed there while it lives
  };

  ProvisionalReader(const Deps& deps, SwarmId swarm, const content::BlobRef& blob);
  ~ProvisionalReader() override;

  content::Async<content::BlobInfo> open(content::Deadline deadline) override {
    return reader_.open(deadline);
  }
  content::Async<content::BodyPart> next(mirror::ByteRange rest,
                                         content::Deadline deadline) override;
  void set_prefetch(bool is_prefetch) override { reader_.set_prefetch(is_prefetch); }
  void feed() override;
  content::Async<Digest> stored() override;
  [[nodiscard]] std::shared_ptr<const void> file() const override { return reader_.file(); }
  [[nodiscard]] std::uint64_t received_bytes() const override { return status().have_bytes; }
  [[nodiscard]] bool has_peers() const override { return status().peers > 0; }

  // Events of the exchange.
  /// Before the commit begins, so that the blob is never without its hold and its provenance.
  void named(const Digest& digest);
  void ended(bool is_stored);

 private:
  [[nodiscard]] transfer::SwarmStatus status() const;
  [[nodiscard]] cache::CopyKind kind() const;

  Deps deps_;
  SwarmId swarm_;
  content::BlobRef blob_;
  SwarmReader reader_;
  bool is_fed_ = false;
  std::optional<Digest> digest_;
  std::optional<bool> is_stored_;
};

}  // namespace waggle::node
