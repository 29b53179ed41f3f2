// Each chunk is `SIZE[;chunk-signature=HEX] CRLF DATA CRLF`. Trailers follow a chunk of size 0.
#include "objects/s3/aws_chunked.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>

namespace waggle::mirror::s3 {
namespace {

Error malformed_chunk(const char* problem) {
  return {400, "InvalidRequest", std::string("The aws-chunked body is malformed: ") + problem};
}

Error wrong_chunk_signature(const char* part) {
  return {403, "SignatureDoesNotMatch", std::string("The signature of ") + part + " is wrong."};
}

}  // namespace

std::variant<std::size_t, Error> ChunkedDecoder::decode(MutableByteView bytes) {
  std::size_t payload_size = 0;
  for (ByteView rest = bytes; !rest.empty();) {
    std::optional<Error> error;
    if (state_ == State::data) {
      const ByteView data = rest.first(std::min<std::uint64_t>(remaining_, rest.size()));
      if (chain_) chunk_hash_.update(data);
      std::memmove(bytes.data() + payload_size, data.data(), data.size());
      payload_size += data.size();
      remaining_ -= data.size();
      rest = rest.subspan(data.size());
      if (remaining_ == 0) {
        state_ = State::data_end;
        error = end_chunk();
      }
    } else {
      const std::size_t end = std::min(as_text(rest).find('\n'), rest.size());
      const bool is_complete = end < rest.size();
      const std::size_t taken = end + (is_complete ? 1 : 0);
      if (state_ == State::trailer) trailer_bytes_ += taken;
      if (line_.size() + end > line_bytes_max || trailer_bytes_ > trailer_bytes_max)
        return malformed_chunk("a chunk header or the trailer is too long.");
      line_ += as_text(rest.first(end));
      rest = rest.subspan(taken);
      if (is_complete) error = take_line(std::exchange(line_, {}));
    }
    if (error) return *std::move(error);
  }
  return payload_size;
}

std::optional<Error> ChunkedDecoder::take_line(std::string_view line) {
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (state_ == State::size_line) return begin_chunk(line);
  if (state_ == State::trailer) return take_trailer(line);
  if (!line.empty()) return malformed_chunk("a chunk is longer than its header says.");
  state_ = State::size_line;
  return std::nullopt;
}

std::optional<Error> ChunkedDecoder::begin_chunk(std::string_view line) {
  constexpr std::string_view signature_mark = ";chunk-signature=";
  const auto [stop, error] =
      std::from_chars(line.data(), line.data() + line.size(), remaining_, 16);
  line.remove_prefix(static_cast<std::size_t>(stop - line.data()));
  if (error != std::errc{} || (!line.empty() && !line.starts_with(';')))
    return malformed_chunk("a chunk does not begin with its size in hex.");
  chunk_signature_ = line.starts_with(signature_mark) ? line.substr(signature_mark.size()) : "";
  state_ = remaining_ > 0 ? State::data : State::trailer;
  if (remaining_ > 0) return std::nullopt;
  return end_chunk();
}

std::optional<Error> ChunkedDecoder::end_chunk() {
  if (!chain_) return std::nullopt;
  const std::string hash = std::exchange(chunk_hash_, Sha256()).finish().hex();
  chain_->previous =
      chain_->key.sign("AWS4-HMAC-SHA256-PAYLOAD",
                       chain_->previous + '\n' + std::string(empty_payload_hash) + '\n' + hash);
  if (is_same_signature(chain_->previous, chunk_signature_)) return std::nullopt;
  return wrong_chunk_signature("a chunk");
}

// Clients differ in the empty lines that they put between and after trailers.
std::optional<Error> ChunkedDecoder::take_trailer(std::string_view line) {
  if (line.empty()) return std::nullopt;
  const auto colon = line.find(':');
  if (colon == std::string_view::npos) return malformed_chunk("a trailer has no colon.");
  std::string name = to_lower(trim(line.substr(0, colon)));
  const std::string_view value = trim(line.substr(colon + 1));
  if (name == "x-amz-trailer-signature") {
    trailer_signature_ = value;
  } else {
    trailers_.emplace_back(std::move(name), value);
  }
  return std::nullopt;
}

std::optional<Error> ChunkedDecoder::finish() {
  if (!line_.empty() && state_ == State::trailer) {
    if (auto error = take_line(std::exchange(line_, {}))) return error;
  }
  if (state_ != State::trailer)
    return Error{400, "IncompleteBody", "The aws-chunked body ends before its last chunk."};
  if (!chain_ || trailers_.empty()) return std::nullopt;
  std::string text;
  for (const auto& [name, value] : trailers_) text.append(name).append(":").append(value) += '\n';
  const std::string expected = chain_->key.sign(
      "AWS4-HMAC-SHA256-TRAILER", chain_->previous + '\n' + sha256_of(as_bytes(text)).hex());
  if (is_same_signature(expected, trailer_signature_)) return std::nullopt;
  return wrong_chunk_signature("the trailer");
}

}  // namespace waggle::mirror::s3
