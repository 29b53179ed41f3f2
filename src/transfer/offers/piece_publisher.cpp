// A chunk's cells on offer all lie in one place: the store, or the buffer of one source.
#include "transfer/offers/piece_publisher.hpp"

namespace waggle::transfer {

PiecePublisher::PiecePublisher(const BlobState& blob, const FetchTable& fetches,
                               const ArrivingChunks& arriving, ChunkVerifier& verifier,
                               const HeadAttestation& head, OfferSender& sender, OutputQueue& out)
    : blob_(blob),
      fetches_(fetches),
      arriving_(arriving),
      verifier_(verifier),
      head_(head),
      sender_(sender),
      out_(out) {
  reset();
}

PiecePublisher::~PiecePublisher() { sender_.detach(blob_.tag(), blob_.is_cached()); }

void PiecePublisher::reset() {
  fetched_.clear();
  own_ = withheld_ = {};
  is_withholding_ = false;
  sender_.attach(blob_.tag(), blob_.key().digest, blob_.layout(), *this);
}

std::uint32_t PiecePublisher::bytes_fetched(FetchId fetch, ChunkIndex chunk, std::uint32_t filled) {
  if (!blob_.may_offer() || fetches_.find_running(fetch) == nullptr || !blob_.contains(chunk) ||
      blob_.has(chunk) || arriving_.contains(chunk))
    return 0;
  const CellRun all = cells_of(blob_.layout(), chunk);
  FetchBuffer& buffer = fetched_[chunk];
  const std::uint32_t before = std::min(buffer.filled, filled);
  if (filled >= buffer.filled) buffer = {fetch, filled};
  // A piece should not be cut where a read happens to end.
  const Cell end = std::min(all.first + filled / cell_bytes, all.end - 1);
  const Cell step = is_withholding_ ? 1 : sender_.piece_cells(blob_.layout());
  // The blob's first cell lets readers start, so it does not wait for the rest of its piece.
  add_own({all.first, std::max({all.first, end / step * step, std::min(end, Cell{1})})});
  return filled - before;
}

void PiecePublisher::add_own(CellRun cells) {
  withheld_ = withheld_ | (CellSet(cells) - own_);
  own_.add(cells);
  if (!is_withholding_) release(CellSet(cells), 0);
}

void PiecePublisher::release(const CellSet& cells, Generation generation) {
  const CellSet released = cells & withheld_;
  withheld_ = withheld_ - released;
  for (auto first = released.first_from(); first;) {
    const ChunkIndex chunk = chunk_of(blob_.layout(), *first);
    const CellRun run = released.run_from(*first, cells_of(blob_.layout(), chunk).end);
    Supply& supply = sender_.edit(blob_.tag());
    supply.add(run, generation);
    if (blob_.has(chunk)) supply.add_verified(run);
    first = released.first_from(run.end);
  }
}

void PiecePublisher::stop_withholding() {
  is_withholding_ = false;
  release(own_, 0);
}

void PiecePublisher::drop_unfetched() {
  for (auto entry = fetched_.begin(); entry != fetched_.end();) {
    const auto [chunk, buffer] = *entry++;
    if (fetches_.find_running(buffer.fetch) == nullptr || !fetches_.covers(to_value(chunk)) ||
        arriving_.contains(chunk))
      withdraw(chunk);
  }
}

void PiecePublisher::piece_arrived(OfferedPiece piece, bool is_from_faster) {
  sender_.edit(blob_.tag()).add(piece.cells, piece.generation, is_from_faster);
}

void PiecePublisher::chunk_stored(ChunkIndex chunk, bool is_fetched) {
  const CellRun cells = cells_of(blob_.layout(), chunk);
  fetched_.erase(chunk);
  if (is_fetched) add_own(cells);
  const Cell withheld = std::min(withheld_.first_from(cells.first).value_or(cells_max), cells.end);
  sender_.edit(blob_.tag()).add_verified({cells.first, withheld});
  // The rest of a chunk whose fetch a peer has overtaken.
  if (!is_fetched && withheld < cells.end) add_own(cells);
}

void PiecePublisher::blob_proven() {
  sender_.edit(blob_.tag()).add_verified(cells_of(blob_.layout(), 0, blob_.layout().chunk_count()));
}

void PiecePublisher::withdraw(ChunkIndex chunk) {
  fetched_.erase(chunk);
  const CellRun cells = cells_of(blob_.layout(), chunk);
  own_.remove(cells);
  withheld_.remove(cells);
  sender_.edit(blob_.tag()).remove(cells);
}

bool PiecePublisher::prepare(SendBlock& frame, CellRun piece, bool is_doubted) {
  const ChunkIndex chunk = frame.chunk;
  const bool is_last = piece.end == cells_of(blob_.layout(), chunk).end;
  frame.swarm = blob_.partial_file();
  if (piece.first == 0) head_.send(frame.session);
  if (blob_.has(chunk)) {
    if ((is_last || is_doubted) && verifier_.crec(chunk) != nullptr)
      verifier_.send_crec(frame.session, chunk);
    return true;
  }
  frame.source = fetched_.contains(chunk) ? fetch_source : piece_source;
  if (frame.source == fetch_source) return true;
  const Download* download = arriving_.download(chunk);
  if (download == nullptr || download->submitted) return false;
  if (const auto& crec = download->crec; crec && is_last) {
    out_.send(frame.session, CrecMessage{blob_.tag(), chunk, *blob_.size(), crec->hash,
                                         crec->signer, crec->signature, crec->link});
  }
  return true;
}

}  // namespace waggle::transfer
