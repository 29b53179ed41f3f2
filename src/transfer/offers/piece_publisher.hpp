// Puts one swarm's cells on offer as they come, from peers or from the origin, and finds their
// bytes.
#pragma once

#include "transfer/offers/offer_sender.hpp"
#include "transfer/origin/fetch_table.hpp"
#include "transfer/swarm/arriving_chunks.hpp"
#include "transfer/verify/chunk_verifier.hpp"

#include <map>
#include "transfer/verify/head_attestation.hpp"

namespace waggle::transfer {

/// A chunk's attestation travels with its last cell, so each node gets it once. A fetcher therefore
/// offers that cell only when it has hashed the chunk.
class PiecePublisher final : public PieceStore {
 public:
  PiecePublisher(const BlobState& blob, const FetchTable& fetches, const ArrivingChunks& arriving,
                 ChunkVerifier& verifier, const HeadAttestation& head, OfferSender& sender,
                 OutputQueue& out);
  ~PiecePublisher() override;
  PiecePublisher(const PiecePublisher&) = delete;
  PiecePublisher& operator=(const PiecePublisher&) = delete;

  /// The blob starts from nothing.
  void reset();
  /// See Exchange::fetch_bytes. Returns the number of new bytes.
  std::uint32_t bytes_fetched(FetchId fetch, ChunkIndex chunk, std::uint32_t filled);
  /// Withdraws the cells of the chunks that their fetch will not complete.
  void drop_unfetched();
  void piece_arrived(OfferedPiece piece, bool is_from_faster);
  void chunk_stored(ChunkIndex chunk, bool is_fetched);
  void blob_proven();
  void set_accused(SessionId session, bool is_accused) {
    sender_.edit(blob_.tag()).set_accused(session, is_accused);
  }
  void withdraw(ChunkIndex chunk);

  // For a multicast.
  /// The cells that this node has fetched and can send.
  [[nodiscard]] const CellSet& own() const { return own_; }
  /// From now on, such cells are put on offer only by release().
  void withhold() { is_withholding_ = true; }
  void release(const CellSet& cells, Generation generation);
  void stop_withholding();

  bool prepare(SendBlock& frame, CellRun piece, bool is_doubted) override;

 private:
  /// @param cells  that this node has fetched
  void add_own(CellRun cells);

  const BlobState& blob_;
  const FetchTable& fetches_;
  const ArrivingChunks& arriving_;
  ChunkVerifier& verifier_;
  const HeadAttestation& head_;
  OfferSender& sender_;
  OutputQueue& out_;

  struct FetchBuffer {
    FetchId fetch{};
    std::uint32_t filled = 0;
  };
  /// The chunks whose cells on offer lie in the buffer of a fetch. It is gone when that fetch ends.
  std::map<ChunkIndex, FetchBuffer> fetched_;
  CellSet own_, withheld_;
  bool is_withholding_ = false;
};

}  // namespace waggle::transfer
