// A git id covers a header with the size, then the content.
#include "trees/file_hasher_driver.hpp"

#include "base/blob_layout.hpp"
#include "base/crypto/sha256.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/io/parallel_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/limits.hpp"

#include <openssl/evp.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>

namespace waggle::mirror {
namespace {

constexpr std::size_t file_piece_bytes = 256 * limits::KiB;
constexpr const char* version_hash_prefix = "version:";

/// The state before each chunk; empty if there is no list. The list is not trusted, so its
/// checksums do not matter. Format: docs/internals/cache-format.md.
std::vector<Midstate> read_chunk_starts(const TreeFile& file, const std::string& data_dir) {
  constexpr std::size_t checksum_bytes = 8;
  if (data_dir.empty() || !file.digest() || file.size > limits::blob_bytes_max) return {};
  const std::size_t count = BlobLayout(file.size).chunk_count();
  if (count < 2) return {};
  const std::size_t list_bytes = (count - 1) * sizeof(Midstate);
  const auto sidecar =
      read_file(data_dir + "/midstates/" + file.hash, list_bytes + limits::KiB, PipeTimeouts{});
  if (!sidecar || sidecar->size() < list_bytes + checksum_bytes) return {};
  std::vector<Midstate> starts(count, sha256_initial_midstate());
  std::ranges::copy(as_bytes(*sidecar).last(list_bytes + checksum_bytes).first(list_bytes),
                    std::as_writable_bytes(std::span(starts).subspan(1)).begin());
  return starts;
}

/// True if the chunk leads from its start to that of the next one, or to the file's digest.
bool chunk_links_starts(int descriptor, const TreeFile& file, const std::vector<Midstate>& starts,
                        std::uint32_t index) {
  const BlobLayout layout(file.size);
  Sha256 hash(starts[index], layout.chunk_offset(ChunkIndex{index}));
  const std::uint64_t end = hash.length() + layout.chunk_size(ChunkIndex{index});
  for (Bytes piece; hash.length() < end; hash.update(piece)) {
    piece.resize(std::min<std::uint64_t>(file_piece_bytes, end - hash.length()));
    if (!read_piece(descriptor, hash.length(), piece)) return false;
  }
  return index + 1 < starts.size() ? hash.midstate() == starts[index + 1]
                                   : hash.finish() == file.digest();
}

}  // namespace

std::string version_as_hash(const std::string& source, const std::string& version) {
  return version_hash_prefix + sha256_of(as_bytes(source + "\n" + version)).hex().substr(0, 32);
}

bool is_version_hash(const std::string& hash) { return hash.starts_with(version_hash_prefix); }

FileHasher::FileHasher(const TreeFile& file) : expected_(file.hub_id()) {
  if (is_version_hash(expected_)) return;
  if (expected_.size() == 40 || expected_ != file.hash) {
    const EVP_MD* algorithm = expected_.size() == 40 ? EVP_sha1() : EVP_sha256();
    add_context(algorithm);
    update(as_bytes("blob " + std::to_string(file.size) + '\0'));
    add_context(algorithm);
  } else {
    add_context(expected_.size() == 128 ? EVP_sha512() : EVP_sha256());
  }
}

void FileHasher::add_context(const EVP_MD* algorithm) {
  Context context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  if (context && EVP_DigestInit_ex(context.get(), algorithm, nullptr) == 1)
    contexts_.push_back(std::move(context));
}

void FileHasher::update(ByteView bytes) {
  for (const Context& context : contexts_) {
    if (EVP_DigestUpdate(context.get(), bytes.data(), bytes.size()) != 1) return contexts_.clear();
  }
}

bool FileHasher::matches() {
  if (is_version_hash(expected_)) return true;
  return std::ranges::any_of(contexts_, [this](const Context& context) {
    std::array<std::byte, EVP_MAX_MD_SIZE> hash{};
    unsigned size = 0;
    return EVP_DigestFinal_ex(context.get(), as_uchar(MutableByteView(hash)), &size) == 1 &&
           to_hex(ByteView(hash).first(size)) == expected_;
  });
}

bool read_piece(int descriptor, std::uint64_t offset, MutableByteView piece) {
  for (std::size_t done = 0; done < piece.size();) {
    const ssize_t count =
        ::pread(descriptor, &piece[done], piece.size() - done, static_cast<off_t>(offset + done));
    if (count == 0 || (count < 0 && errno != EINTR)) return false;
    if (count > 0) done += static_cast<std::size_t>(count);
  }
  return true;
}

Result<void> read_pieces(int descriptor, const std::function<bool()>& is_cancelled,
                         const std::function<bool(ByteView)>& take) {
  // Clearing a new buffer would cost more than hashing a small file.
  thread_local Bytes piece(file_piece_bytes);
  for (off_t offset = 0; !is_cancelled || !is_cancelled();) {
    const ssize_t count = ::pread(descriptor, piece.data(), piece.size(), offset);
    if (count < 0 && errno == EINTR) continue;
    if (count < 0) return last_system_error();
    if (count == 0 || !take(ByteView(piece).first(static_cast<std::size_t>(count)))) return {};
    offset += count;
  }
  return make_error_code(boost::system::errc::operation_canceled);
}

bool has_hash(int descriptor, const TreeFile& file, const HashOptions& options) {
  if (is_version_hash(file.hash)) return true;
  const std::vector<Midstate> starts = read_chunk_starts(file, options.data_dir);
  const auto check = [&](std::size_t index) {
    return (!options.is_cancelled || !options.is_cancelled()) &&
           chunk_links_starts(descriptor, file, starts, static_cast<std::uint32_t>(index));
  };
  if (!starts.empty() && all_in_parallel(starts.size(), check)) return true;
  // The list may be what is damaged.
  FileHasher hasher(file);
  const auto take = [&hasher](ByteView piece) {
    hasher.update(piece);
    return true;
  };
  return read_pieces(descriptor, options.is_cancelled, take) && hasher.matches();
}

std::optional<Digest> sha256_of_file(int descriptor, const HashOptions& options) {
  Sha256 hash;
  const auto take = [&hash](ByteView piece) {
    hash.update(piece);
    return true;
  };
  if (!read_pieces(descriptor, options.is_cancelled, take)) return std::nullopt;
  return hash.finish();
}

}  // namespace waggle::mirror
