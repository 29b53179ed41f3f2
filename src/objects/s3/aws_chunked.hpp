// Decodes the aws-chunked framing of a request body, and checks its signatures.
#pragma once

#include "base/bytes.hpp"
#include "base/crypto/sha256.hpp"
#include "objects/s3/signer.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

namespace waggle::mirror::s3 {

/// Each chunk's signature covers the one before it, and the first covers the request's.
struct SignatureChain {
  SigningKey key;
  std::string previous;
};

/// Needs no memory for a chunk, so a chunk's bytes are returned before its signature is checked.
/// The format is that of the STREAMING-* values of x-amz-content-sha256.
class ChunkedDecoder {
 public:
  static constexpr std::size_t line_bytes_max = 1024;
  static constexpr std::size_t trailer_bytes_max = 4096;

  /// @param chain  nullopt: signatures are not checked
  explicit ChunkedDecoder(std::optional<SignatureChain> chain) : chain_(std::move(chain)) {}

  /// Takes the next bytes of the body, and moves the payload among them to the front.
  /// @return  the size of that payload. After an error the decoder must not be used.
  [[nodiscard]] std::variant<std::size_t, Error> decode(MutableByteView bytes);
  /// At the end of the body: nullopt if it was complete and correctly signed.
  [[nodiscard]] std::optional<Error> finish();
  /// With names in lower case. @pre finish() has passed
  [[nodiscard]] const Fields& trailers() const { return trailers_; }

 private:
  enum class State : std::uint8_t { size_line, data, data_end, trailer };

  [[nodiscard]] std::optional<Error> take_line(std::string_view line);
  [[nodiscard]] std::optional<Error> begin_chunk(std::string_view line);
  [[nodiscard]] std::optional<Error> end_chunk();
  [[nodiscard]] std::optional<Error> take_trailer(std::string_view line);

  std::optional<SignatureChain> chain_;
  State state_ = State::size_line;
  std::string line_;
  std::uint64_t remaining_ = 0;  ///< of the chunk's data
  Sha256 chunk_hash_;
  std::string chunk_signature_;
  Fields trailers_;
  std::size_t trailer_bytes_ = 0;
  std::string trailer_signature_;
};

}  // namespace waggle::mirror::s3
