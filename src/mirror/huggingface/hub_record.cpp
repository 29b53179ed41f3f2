// The media type of the name holds "STATUS,COMMIT,ERROR CODE,ID". The id is a git sha1, or "x" and
// a xet id in base64, or "g" if the name's digest is a git id. A commit of 64 digits adds a comma,
// so that release 0.4.0 ignores the record: it would serve the file without its commit.
#include "mirror/huggingface/hub_record.hpp"

#include "base/crypto/sha256.hpp"
#include "base/text.hpp"
#include "mirror/huggingface/hub_route.hpp"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <memory>

namespace waggle::mirror {
namespace {

std::string sha1_of_both(std::string_view head, std::string_view content) {
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  std::array<std::byte, 20> hash{};
  const bool is_done =
      EVP_DigestInit_ex(context.get(), EVP_sha1(), nullptr) == 1 &&
      EVP_DigestUpdate(context.get(), head.data(), head.size()) == 1 &&
      EVP_DigestUpdate(context.get(), content.data(), content.size()) == 1 &&
      EVP_DigestFinal_ex(context.get(), as_uchar(MutableByteView(hash)), nullptr) == 1;
  return is_done ? to_hex(hash) : std::string();
}

}  // namespace

void HubRecord::set_entity_tag(std::string_view header) {
  if (header.starts_with("W/")) header.remove_prefix(2);
  std::string hash(header);
  std::erase(hash, '"');
  git_id = is_lower_hex(hash, 40) ? hash : "";
  digest.reset();
  if (const auto parsed = Digest::parse("sha256:" + hash)) digest = *parsed;
}

void HubRecord::set_error_code(std::string_view header) {
  const auto is_letter = [](char c) { return std::isalpha(static_cast<unsigned char>(c)) != 0; };
  if (header.size() <= 40 && std::ranges::all_of(header, is_letter)) error_code = header;
}

std::string HubRecord::entity_tag() const { return digest ? digest->hex() : git_id; }

bool HubRecord::describes(std::string_view content) const {
  if (content.size() != size) return false;
  if (digest) return sha256_of(as_bytes(content)) == *digest;
  // A small LFS file cannot always be told from a file in git.
  if (git_id.size() == 64)
    return git_sha256_of(content) == git_id || sha256_of(as_bytes(content)).hex() == git_id;
  return git_sha1_of(content) == git_id || plain_sha1_of(content) == git_id;
}

content::NamedBlob HubRecord::to_name() const {
  content::NamedBlob name{digest.value_or(Digest()), size,
                          std::to_string(status) + "," + commit + "," + error_code + ","};
  if (const auto long_id = Digest::parse("sha256:" + git_id)) {
    name.digest = *long_id;
    name.media_type += "g";
  } else if (xet_id && git_id.empty() && error_code.empty()) {
    name.media_type += "x" + to_base64(from_hex(*xet_id).value_or(Bytes()));
  } else {
    name.media_type += git_id;
  }
  if (commit.size() == 64) name.media_type += ",";
  return name;
}

std::optional<HubRecord> HubRecord::from_name(const content::NamedBlob& name) {
  std::string_view rest = name.media_type;
  const auto next = [&rest] { return take_until(rest, ','); };
  unsigned long long status = 0;
  if (!parse_decimal(next(), status) || status < 200 || status > 599) return std::nullopt;
  HubRecord record;
  record.status = static_cast<unsigned>(status);
  if (const auto commit = next(); is_commit(commit)) record.commit = commit;
  if (std::ranges::count(name.media_type, ',') != (record.commit.size() == 64 ? 4 : 3))
    return std::nullopt;
  record.set_error_code(next());
  const std::string_view id = next();
  if (is_lower_hex(id, 40)) record.git_id = id;
  if (id.starts_with('x')) {
    const Bytes bytes = from_base64(id.substr(1)).value_or(Bytes());
    record.xet_id = bytes.size() == 32 ? to_hex(bytes) : "";
  }
  if (id == "g") {
    record.git_id = name.digest.hex();
  } else if (name.digest != Digest()) {
    record.digest = name.digest;
  }
  record.size = name.size;
  return record;
}

std::string git_sha1_of(std::string_view content) {
  return sha1_of_both("blob " + std::to_string(content.size()) + '\0', content);
}

std::string git_sha256_of(std::string_view content) {
  Sha256 hash;
  hash.update(as_bytes("blob " + std::to_string(content.size()) + '\0'));
  hash.update(as_bytes(content));
  return hash.finish().hex();
}

std::string plain_sha1_of(std::string_view content) { return sha1_of_both("", content); }

}  // namespace waggle::mirror
