// Checks bytes and files against the hash of a TreeFile.
#pragma once

#include "base/bytes.hpp"
#include "base/error.hpp"
#include "base/limits.hpp"
#include "trees/tree_file.hpp"

#include <openssl/types.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace waggle::mirror {

/// Stands in for the hash of a file whose source tells only an opaque version, such as an ETag. The
/// bytes of such a file are not hashed; it is recognized only by the mark of mark_verified().
/// @param source  names the file everywhere, since two files may have the same version
[[nodiscard]] std::string version_as_hash(const std::string& source, const std::string& version);
[[nodiscard]] bool is_version_hash(const std::string& hash);

class FileHasher {
 public:
  /// The length of the file's hash chooses sha256, sha512, or a sha1: git's or the plain one.
  explicit FileHasher(const TreeFile& file);

  void update(ByteView bytes);
  /// True if the bytes so far have the file's hash. Call it once.
  [[nodiscard]] bool matches();

 private:
  using Context = std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)>;

  void add_context(const EVP_MD* algorithm);

  std::string expected_;
  std::vector<Context> contexts_;  ///< one for each meaning that the hash may have
};

/// Fills all of `piece`. False after an error, or if the file ends earlier.
[[nodiscard]] bool read_piece(int descriptor, std::uint64_t offset, MutableByteView piece);
/// Hands the whole file to `take`, piece by piece, until that returns false. The descriptor's
/// position is left alone. Errors: the system's; operation_canceled.
[[nodiscard]] Result<void> read_pieces(int descriptor, const std::function<bool()>& is_cancelled,
                                       const std::function<bool(ByteView)>& take);

/// Smaller files are quick to read, so they get no mark.
inline constexpr std::uint64_t marked_file_bytes_min = 64 * limits::MiB;

struct HashOptions {
  /// waggled's. If the file's midstates can be read there, its chunks are hashed in parallel.
  std::string data_dir{};
  std::function<bool()> is_cancelled{};  ///< asked from any thread; true ends the check
};

/// Reads all of the file. False also if it cannot be read. @pre it has the right size
[[nodiscard]] bool has_hash(int descriptor, const TreeFile& file, const HashOptions& options);
/// nullopt if it cannot be read to its end.
[[nodiscard]] std::optional<Digest> sha256_of_file(int descriptor, const HashOptions& options);

}  // namespace waggle::mirror
