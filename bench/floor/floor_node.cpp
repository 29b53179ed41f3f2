// The least work that a node can do for one blob. One thread receives each piece, decrypts it
// (AES-256-GCM), hashes it (SHA-256), writes it, encrypts and forwards it, and sends it to the
// client with sendfile. A holder only reads, encrypts and forwards. floor.py chains such processes.
//
// floor_node SIZE FILE SOURCE SOURCE_FD NEXT_FD CLIENT_FD, where SOURCE is origin, peer or file,
// and the descriptors are connected sockets or -1. Prints its CPU seconds and the blob's SHA-256.
#include <fcntl.h>
#include <openssl/evp.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace {

constexpr std::size_t piece_bytes = std::size_t{256} * 1024;
constexpr std::size_t tag_bytes = 16;
using Piece = std::span<unsigned char>;

void require(bool holds, const char* what) {
  if (!holds) throw std::runtime_error(what);
}

void require_all(ssize_t done, std::size_t size, const char* what) {
  require(done == static_cast<ssize_t>(size), what);
}

/// One direction of a connection. The tag follows the piece in memory.
class Cipher {
 public:
  explicit Cipher(bool seals) : seals_(seals) {
    const std::array<unsigned char, 32> key{1, 2, 3};
    check(EVP_CipherInit_ex(context_.get(), EVP_aes_256_gcm(), nullptr, key.data(), nullptr,
                            seals ? 1 : 0));
  }

  void apply(Piece piece) {
    std::array<unsigned char, 12> nonce{};
    std::memcpy(nonce.data(), &++count_, sizeof(count_));
    EVP_CIPHER_CTX* const context = context_.get();
    unsigned char* const tag = piece.data() + piece.size();
    int size = static_cast<int>(piece.size());
    check(EVP_CipherInit_ex(context, nullptr, nullptr, nullptr, nonce.data(), -1));
    if (!seals_) check(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, tag_bytes, tag));
    check(EVP_CipherUpdate(context, piece.data(), &size, piece.data(), size));
    check(EVP_CipherFinal_ex(context, tag, &size));
    if (seals_) check(EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, tag_bytes, tag));
  }

 private:
  static void check(int result) { require(result == 1, "the cipher"); }

  bool seals_;
  std::uint64_t count_ = 0;
  std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> context_{EVP_CIPHER_CTX_new(),
                                                                      EVP_CIPHER_CTX_free};
};

void send_to_client(int client, int file, off_t offset, std::size_t size) {
  for (const off_t end = offset + static_cast<off_t>(size); offset < end;)
    require(::sendfile(client, file, &offset, end - offset) > 0, "sendfile");
}

void run(const std::vector<std::string>& words) {
  const std::uint64_t size = std::stoull(words.at(1));
  const bool is_holder = words.at(3) == "file";
  const bool is_sealed = words.at(3) == "peer";
  const int source = std::stoi(words.at(4));
  const int next = std::stoi(words.at(5));
  const int client = std::stoi(words.at(6));
  const int file = ::open(words.at(2).c_str(), is_holder ? O_RDONLY : O_RDWR | O_CREAT, 0600);
  require(file >= 0, "open");
  Cipher opener(false);
  Cipher sealer(true);
  const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> hash(EVP_MD_CTX_new(), EVP_MD_CTX_free);
  EVP_DigestInit_ex(hash.get(), EVP_sha256(), nullptr);
  std::vector<unsigned char> buffer(piece_bytes + tag_bytes);
  const std::clock_t began = std::clock();
  for (std::uint64_t done = 0; done < size; done += piece_bytes) {
    const Piece piece(buffer.data(), std::min<std::uint64_t>(piece_bytes, size - done));
    const auto offset = static_cast<off_t>(done);
    const std::size_t sealed_bytes = piece.size() + tag_bytes;
    if (is_holder) {
      require_all(::pread(file, piece.data(), piece.size(), offset), piece.size(), "pread");
    } else {
      const std::size_t wire_bytes = is_sealed ? sealed_bytes : piece.size();
      require_all(::recv(source, piece.data(), wire_bytes, MSG_WAITALL), wire_bytes, "recv");
      if (is_sealed) opener.apply(piece);
      EVP_DigestUpdate(hash.get(), piece.data(), piece.size());
      require_all(::pwrite(file, piece.data(), piece.size(), offset), piece.size(), "pwrite");
    }
    if (next >= 0) {
      sealer.apply(piece);
      require_all(::send(next, piece.data(), sealed_bytes, 0), sealed_bytes, "send");
    }
    if (client >= 0) send_to_client(client, file, offset, piece.size());
  }
  std::printf("%.4f ", static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC);
  std::array<unsigned char, 32> digest{};
  EVP_DigestFinal_ex(hash.get(), digest.data(), nullptr);
  for (const unsigned char byte : digest) std::printf("%02x", byte);
}

}  // namespace

int main(int argc, char** argv) {
  try {
    run({argv, argv + argc});
    return 0;
  } catch (const std::exception& failure) {
    std::fprintf(stderr, "floor_node: %s failed\n", failure.what());
    return 1;
  }
}
