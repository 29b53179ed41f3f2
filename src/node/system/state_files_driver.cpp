// Identity, incarnation and key files.
#include "node/system/state_files_driver.hpp"

#include "base/files/secret_text.hpp"
#include "base/io/descriptor_driver.hpp"
#include "base/io/read_file_driver.hpp"
#include "base/user_text.hpp"
#include "node/system/error.hpp"
#include "node/system/user_file_driver.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <chrono>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

namespace waggle::node {
namespace {

constexpr const char* data_dir_advice = "; check the disk and the permissions of node.data_dir";

Result<void> sync_directory(const std::string& path) {
  const auto slash = path.rfind('/');
  const Descriptor directory(
      ::open(slash == std::string::npos ? "." : path.substr(0, slash).c_str(),
             O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (directory.get() < 0 || ::fsync(directory.get()) != 0) return last_system_error();
  return {};
}

std::string trimmed(std::string text) {
  while (!text.empty() && (text.back() == '\n' || text.back() == ' ')) text.pop_back();
  return text;
}

}  // namespace

Result<void> write_file_atomically(const std::string& path, const std::string& content,
                                   unsigned mode) {
  const std::string temporary = path + ".new";
  ::unlink(temporary.c_str());
  {
    const Descriptor file(::open(temporary.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
    if (file.get() < 0) return last_system_error();
    if (::write(file.get(), content.data(), content.size()) !=
            static_cast<ssize_t>(content.size()) ||
        ::fsync(file.get()) != 0) {
      return last_system_error();
    }
  }
  return rename_durably(temporary, path);
}

Result<void> rename_durably(const std::string& from, const std::string& to) {
  if (::rename(from.c_str(), to.c_str()) != 0) return last_system_error();
  return sync_directory(to);
}

bool is_read_only(boost::system::error_code error) {
  return error.value() == EROFS || error.value() == EPERM;
}

bool is_disk_full(boost::system::error_code error) {
  return error.value() == ENOSPC || error.value() == EDQUOT;
}

void make_parent_directory(const std::string& path) {
  const auto slash = path.rfind('/');
  if (slash != std::string::npos && slash > 0) ::mkdir(path.substr(0, slash).c_str(), 0755);
}

Identity load_identity(const std::string& data_dir, RandomSource& random) {
  const std::string path = data_dir + "/identity";
  const auto text = read_file(path, 256);
  if (text) {
    const auto seed = from_hex(trimmed(*text));
    if (!seed || seed->size() != 32) {
      throw StartError(
          1,
          path + " does not contain 64 hex digits; restore it, or remove it to get a new node ID");
    }
    return Identity(SecretBytes<32>(std::span<const std::byte, 32>(*seed)));
  }
  if (text.error() != boost::system::errc::no_such_file_or_directory) {
    throw StartError(1, "cannot read " + path + ": " + text.error().message() + data_dir_advice);
  }
  const Identity identity = Identity::generate(random);
  const auto written = write_file_atomically(path, to_hex(identity.seed().view()) + "\n", 0600);
  if (!written)
    throw StartError(1,
                     "cannot write " + path + ": " + written.error().message() + data_dir_advice);
  return identity;
}

std::uint64_t next_incarnation(const std::string& data_dir, std::uint64_t wall_ms) {
  const std::string path = data_dir + "/incarnation";
  std::uint64_t persisted = 0;
  const auto text = read_file(path, 64);
  if (text) {
    const std::string digits = trimmed(*text);
    const auto [end, error] =
        std::from_chars(digits.data(), digits.data() + digits.size(), persisted);
    // A file that a full disk left empty costs nothing: the wall clock stands in.
    if (error != std::errc{} || end != digits.data() + digits.size()) persisted = 0;
  }
  const std::uint64_t next = std::max(persisted + 1, wall_ms);
  const auto written = save_incarnation(data_dir, next);
  if (!written && !is_read_only(written.error()))
    throw StartError(1,
                     "cannot write " + path + ": " + written.error().message() + data_dir_advice);
  return next;
}

Result<void> save_incarnation(const std::string& data_dir, std::uint64_t incarnation) {
  const std::string path = data_dir + "/incarnation";
  const std::string text = std::to_string(incarnation) + "\n";
  const Result<void> written = write_file_atomically(path, text, 0644);
  if (written || !is_disk_full(written.error())) return written;
  // A node must start on a full disk, so that its objects can be deleted. The number only grows,
  // and fits into the block that the file has.
  const Descriptor file(::open(path.c_str(), O_WRONLY | O_CLOEXEC));
  const bool is_overwritten = file.is_open() &&
                              ::write(file.get(), text.data(), text.size()) == std::ssize(text) &&
                              ::fsync(file.get()) == 0;
  return is_overwritten ? Result<void>() : written;
}

Parsed<ClusterKey> read_key_file(const std::string& file) {
  const auto bytes = read_user_file(file, key_file_bytes_max);
  if (!bytes) return bytes.error();
  if (const auto key = ClusterKey::parse(unwrapped(decode_user_text(*bytes)))) return *key;
  const std::string token = mirror::parse_token(*bytes).token;
  if (const auto key = ClusterKey::parse(token)) return *key;
  if (token.size() == 64 && from_hex(mirror::to_lower(token)))
    return refuse(
        "does not contain a 32-byte key in base64, but one in hex; convert it with `xxd -r -p | "
        "base64`");
  return refuse("does not contain a 32-byte key in base64");
}

KeyRing load_keys(const std::vector<std::string>& files, const std::string& place) {
  KeyRing keys;
  for (const auto& file : files) {
    const std::string where = place + ": cluster.key_files: " + file;
    const auto key = read_key_file(file);
    if (!key) {
      // deploy/first-start.sh takes the file's name from the first form.
      const int error = ::faccessat(AT_FDCWD, file.c_str(), R_OK, AT_EACCESS) != 0 ? errno : 0;
      std::string advice = " (copy the cluster's key there, or make one with `waggle keygen`)";
      if (error == ENOENT) advice = " (make one with: waggle keygen " + file + ")";
      if (error == EACCES) advice = " (waggled's user must be able to read it)";
      throw StartError(2, where + ": " + key.error().reason + advice);
    }
    if (!keys.empty() && keys.front().name() == key->name()) {
      const bool same = keys.front().to_base64() == key->to_base64();
      throw StartError(2, where +
                              (same ? ": contains the same key as " : ": has the same key ID as ") +
                              files.front() + " (make another one with `waggle keygen`)");
    }
    keys.push_back(*key);
  }
  return keys;
}

std::uint64_t wall_ms() {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::milliseconds>(
                                        std::chrono::system_clock::now().time_since_epoch())
                                        .count());
}

}  // namespace waggle::node
