// nlohmann_json reads manifests; missing members are no reason to fail.
#include "mirror/oci/image.hpp"

#include "base/digest.hpp"
#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "http/auth/registry_name.hpp"
#include "mirror/oci/router.hpp"

#include <sodium.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <utility>

namespace waggle::mirror {
namespace {

using Json = nlohmann::json;

/// Of the two bytes `{}`. @source OCI image-spec manifest.md, "Guidance for an Empty Descriptor"
constexpr std::string_view empty_json_digest =
    "sha256:44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a";

/// Null when `object` has no such member or is no object.
const Json& json_member(const Json& object, const char* name) {
  static const Json none;
  const auto found = object.find(name);
  return found == object.end() ? none : *found;
}

/// Empty when the member is no array.
const Json& json_array(const Json& object, const char* name) {
  static const Json none = Json::array();
  return json_member(object, name).is_array() ? json_member(object, name) : none;
}

bool media_type_has(const Json& descriptor, std::string_view word) {
  return text_in(descriptor, "mediaType").find(word) != std::string::npos;
}

std::string inline_data_of(const Json& descriptor) {
  const std::string encoded = text_in(descriptor, "data");
  std::string data(encoded.size(), '\0');
  std::size_t size = 0;
  const int failed =
      sodium_base642bin(reinterpret_cast<unsigned char*>(data.data()), data.size(), encoded.data(),
                        encoded.size(), nullptr, &size, nullptr, sodium_base64_VARIANT_ORIGINAL);
  data.resize(failed == 0 ? size : 0);
  return data;
}

/// @source oras's file store; ModelPack's model-spec, annotations.md
std::string file_path_of(const Json& layer) {
  const Json& annotations = json_member(layer, "annotations");
  for (const char* name : {"org.cncf.model.filepath", "org.cnai.model.filepath"}) {
    std::string path = text_in(annotations, name);
    if (!path.empty()) return media_type_has(layer, ".tar") ? "" : path;
  }
  // oras gives plain files the media type of a tar layer, and marks real archives.
  if (text_in(annotations, "io.deis.oras.content.unpack") == "true") return "";
  return text_in(annotations, "org.opencontainers.image.title");
}

void add_blob(const Json& descriptor, std::vector<ImageBlob>& blobs, const char* key = "digest") {
  ImageBlob blob{.digest = text_in(descriptor, key), .data = inline_data_of(descriptor)};
  if (blob.digest.empty()) return;
  const Json& size = json_member(descriptor, "size");
  if (size.is_number_unsigned()) blob.size = size.get<std::uint64_t>();
  blob.is_optional = !blob.data.empty() || blob.digest == empty_json_digest ||
                     !json_array(descriptor, "urls").empty() ||
                     media_type_has(descriptor, ".foreign.") ||
                     media_type_has(descriptor, ".nondistributable.");
  blob.path = file_path_of(descriptor);
  blob.is_layer = blob.digest != empty_json_digest || !blob.path.empty();
  blobs.push_back(std::move(blob));
}

/// How well an entry of an index suits this machine, best first.
enum class PlatformFit : std::uint8_t { exact, newer_variant, unspecified, other, attestation };

PlatformFit platform_fit(const Json& entry, std::string_view architecture) {
  const Json& platform = json_member(entry, "platform");
  const std::string os = text_in(platform, "os");
  const std::string named = text_in(platform, "architecture");
  const std::string role = text_in(json_member(entry, "annotations"), "vnd.docker.reference.type");
  if (os == "unknown" || role == "attestation-manifest") return PlatformFit::attestation;
  if (os.empty() && named.empty()) return PlatformFit::unspecified;
  if (os != "linux" || named != architecture) return PlatformFit::other;
  const std::string variant = text_in(platform, "variant");
  const bool is_baseline = variant.empty() || variant == "v1" || variant == "v8";
  return is_baseline ? PlatformFit::exact : PlatformFit::newer_variant;
}

void read_index_entries(const Json& entries, std::string_view architecture, ImageDocument& out) {
  std::vector<std::pair<PlatformFit, const Json*>> manifests;
  PlatformFit best = PlatformFit::attestation;
  for (const Json& entry : entries) {
    if (text_in(entry, "digest").empty()) continue;
    // BuildKit's cache export lists layers in an index.
    if (!text_in(entry, "mediaType").empty() && !media_type_has(entry, "manifest") &&
        !media_type_has(entry, "index")) {
      add_blob(entry, out.blobs);
      continue;
    }
    manifests.emplace_back(platform_fit(entry, architecture), &entry);
    best = std::min(best, manifests.back().first);
  }
  for (const auto& [fit, entry] : manifests) {
    const bool is_needed =
        fit == best && (out.manifests.empty() || fit == PlatformFit::unspecified);
    add_blob(*entry, is_needed ? out.manifests : out.other_manifests);
  }
}

/// Moves the host, if there is one, from `text` to `name`. False if it is not valid.
/// @param is_url  the first part is a host even without a dot
bool take_registry(std::string_view& text, bool is_url, ImageName& name) {
  const auto host = text.substr(0, text.find('/'));
  const bool is_host =
      host.find_first_of(".:") != std::string_view::npos || iequals(host, "localhost");
  if (!is_url && (host == text || !is_host)) return true;
  const auto registry = normalize_registry_name(host);
  if (!registry) return false;
  name.registry = canonical_registry(*registry);
  text.remove_prefix(std::min(host.size() + 1, text.size()));
  return true;
}

/// Moves the tag or the digest, if there is one, from `text` to `name`. A digest overrides a tag.
void take_reference(std::string_view& text, bool is_url, ImageName& name) {
  constexpr std::string_view manifests = "/manifests/";
  if (is_url && text.starts_with("v2/")) {
    text.remove_prefix(3);
    if (const auto at = text.rfind(manifests); at != std::string_view::npos) {
      name.reference = text.substr(at + manifests.size());
      text = text.substr(0, at);
      return;
    }
  }
  const auto at = text.find('@');
  const auto colon = text.substr(0, at).rfind(':');
  const auto separator = at == std::string_view::npos ? colon : at;
  if (separator != std::string_view::npos) name.reference = text.substr(separator + 1);
  if (at != std::string_view::npos && Digest::parse("sha256:" + to_lower(name.reference)))
    name.reference.insert(0, "sha256:");
  text = text.substr(0, std::min(at, colon));
}

/// Fills `name`. Returns why the text is no image name, or "".
std::string_view read_image_name(std::string_view typed, ImageName& name) {
  std::string_view text = bare_name(typed);
  const bool is_url =
      text != trim_pasted(typed) && iequals(trim_pasted(typed).substr(0, 4), "http");
  if (std::ranges::any_of(text, [](char letter) { return letter <= ' ' || letter > '~'; }))
    return "it has a blank or a character outside ASCII";
  if (text.find("://") != std::string_view::npos)
    return "its prefix is not docker://, oci://, https:// or http://";
  if (Digest::parse(to_lower(text))) return "write REGISTRY/REPOSITORY@ before the digest";
  if (!take_registry(text, is_url, name)) return "its registry is not HOST or HOST:PORT";
  while (text.ends_with('/')) text.remove_suffix(1);
  take_reference(text, is_url, name);
  if (text.empty()) return "it has no repository";
  if (!is_repository_name(text)) {
    return is_repository_name(to_lower(text))
               ? "the repository must be in lower case"
               : "a repository is at most 255 letters and digits, joined by / . _ or -";
  }
  const bool official = name.registry == "docker.io" && text.find('/') == std::string_view::npos;
  name.repository = (official ? "library/" : "") + std::string(text);
  if (name.is_by_digest()) name.reference = to_lower(name.reference);
  if (name.is_by_digest() || is_tag(name.reference)) return {};
  return "a tag is 1 to 128 letters, digits and _ . -, and does not start with . or -";
}

}  // namespace

std::optional<ImageName> ImageName::parse(std::string_view text, std::string* problem) {
  ImageName name;
  const std::string_view cause = read_image_name(text, name);
  if (problem != nullptr) *problem = cause;
  return cause.empty() ? std::optional(std::move(name)) : std::nullopt;
}

std::string ImageName::to_string() const {
  return registry + "/" + repository + (is_by_digest() ? "@" : ":") + reference;
}

std::optional<ImageDocument> read_image_document(std::string_view json,
                                                 std::string_view architecture) {
  const auto document = parse_json(json);
  if (!document.is_object()) return std::nullopt;
  ImageDocument out;
  read_index_entries(json_array(document, "manifests"), architecture, out);
  add_blob(json_member(document, "config"), out.blobs);
  if (!out.blobs.empty()) out.blobs.front().is_layer = false;
  for (const Json& layer : json_array(document, "layers")) add_blob(layer, out.blobs);
  for (const Json& blob : json_array(document, "blobs")) add_blob(blob, out.blobs);
  for (const Json& layer : json_array(document, "fsLayers")) add_blob(layer, out.blobs, "blobSum");
  out.is_signed = document.contains("fsLayers") && document.contains("signatures");
  const bool is_known = !out.blobs.empty() || document.contains("manifests") ||
                        document.contains("layers") || media_type_has(document, "manifest");
  return is_known ? std::optional(std::move(out)) : std::nullopt;
}

std::optional<Manifest> read_manifest(std::string_view json, std::string_view architecture) {
  auto document = read_image_document(json, architecture);
  if (!document) return std::nullopt;
  if (!document->manifests.empty()) return Manifest{{}, document->manifests.front().digest};
  if (document->blobs.empty()) return std::nullopt;
  return Manifest{std::move(document->blobs), {}};
}

}  // namespace waggle::mirror
