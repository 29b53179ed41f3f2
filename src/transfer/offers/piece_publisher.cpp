// A chunk's cells on offer all lie in one place: the store, or the buffer of one source.
#include "transfer/offers/piece_publisher.hpp"

namespace waggle::transfer {

PiecePublisher::PiecePublisher(const BlobState& blob, const FetchTable& fetches,
                               const ArrivingChunks& arriving, ChunkVerifier& verifier,
                               OfferSender& sender, OutputQueue& out)
    : blob_(blob),
      fetches_(fetches),
      arriving_(arriving),
      verifier_(verifier),
      sender_(sender),
      out_(out) {
  reset();
}

PiecePublisher::~PiecePublisher() {
  if (blob_.uses_offers()) sender_.detach(blob_.tag(), blob_.is_cached());
}

void PiecePublisher::reset() {
  fetched_.clear();
  if (blob_.uses_offers()) sender_.attach(blob_.tag(), blob_.key().digest, blob_.layout(), *this);
}

std::uint32_t PiecePublisher::bytes_fetched(FetchId fetch, ChunkIndex chunk, std::uint32_t filled) {
  if (!blob_.may_offer() || fetches_.find_running(fetch) == nullptr || !blob_.contains(chunk) ||
      blob_.has(chunk) || arriving_.contains(chunk))
    return 0;
  const CellRun all = cells_of(blob_.layout(), chunk);
  const std::uint32_t before = std::min(fetched_[chunk], filled);
  fetched_[chunk] = filled;
  // A piece should not be cut where a read happens to end.
  const Cell end = std::min(all.first + filled / cell_bytes, all.end - 1);
  const Cell step = sender_.piece_cells(blob_.layout());
  sender_.edit(blob_.tag()).add({all.first, std::max(all.first, end / step * step)}, 0);
  return filled - before;
}

void PiecePublisher::drop_unfetched() {
  for (const auto& [chunk, filled] : std::map(fetched_)) {
    if (!fetches_.covers(to_value(chunk)) || arriving_.contains(chunk)) withdraw(chunk);
  }
}

void PiecePublisher::piece_arrived(OfferedPiece piece, bool is_from_faster) {
  sender_.edit(blob_.tag()).add(piece.cells, piece.generation, is_from_faster);
}

void PiecePublisher::chunk_stored(ChunkIndex chunk) {
  fetched_.erase(chunk);
  sender_.edit(blob_.tag()).add_verified(cells_of(blob_.layout(), chunk));
}

void PiecePublisher::withdraw(ChunkIndex chunk) {
  fetched_.erase(chunk);
  sender_.edit(blob_.tag()).remove(cells_of(blob_.layout(), chunk));
}

bool PiecePublisher::prepare(SendBlock& frame, CellRun piece, bool is_doubted) {
  const ChunkIndex chunk = frame.chunk;
  const bool is_last = piece.end == cells_of(blob_.layout(), chunk).end;
  frame.swarm = blob_.partial_file();
  if (blob_.has(chunk)) {
    if ((is_last || is_doubted) && verifier_.crec(chunk) != nullptr)
      verifier_.send_crec(frame.session, chunk);
    return true;
  }
  frame.source = fetched_.contains(chunk) ? fetch_source : relay_source;
  if (frame.source == fetch_source) return true;
  const Download* download = arriving_.download(chunk);
  if (download == nullptr || download->submitted) return false;
  if (const auto& crec = download->crec; crec && is_last) {
    out_.send(frame.session, CrecMessage{blob_.tag(),
                                         chunk,
                                         *blob_.size(),
                                         crec->hash,
                                         crec->signer,
                                         crec->signature,
                                         std::nullopt,
                                         {},
                                         crec->link});
  }
  return true;
}

}  // namespace waggle::transfer
