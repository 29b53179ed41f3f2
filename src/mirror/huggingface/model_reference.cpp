// Each spelling is reduced to repository, revision and path, which are then checked in one place.
#include "mirror/huggingface/model_reference.hpp"

#include "base/text.hpp"
#include "http/url.hpp"
#include "trees/file_names.hpp"

#include <boost/url/pct_string_view.hpp>

#include <algorithm>
#include <optional>

namespace waggle::mirror {
namespace {

constexpr std::size_t repository_part_bytes_max = 96;  // the Hub's own limit

/// Text with a "%" that starts no escape is taken as it is.
std::string decode_if_encoded(std::string_view text) {
  const auto encoded = boost::urls::make_pct_string_view(text);
  return encoded ? encoded->decode() : std::string(text);
}

/// The path of a URL of the Hub's web site, which may lack its scheme.
std::optional<std::string_view> hub_site_path(std::string_view text) {
  for (const std::string_view prefix : {"https://", "http://", "www."}) {
    if (iequals(text.substr(0, prefix.size()), prefix)) text.remove_prefix(prefix.size());
  }
  const std::string_view host = take_until(text, '/');
  if (!iequals(host, "huggingface.co") && !iequals(host, "hf.co")) return std::nullopt;
  return text.substr(0, text.find_first_of("?#"));
}

void take_type(ModelReference& reference, std::string_view& text) {
  for (const std::string type : {"models", "datasets", "spaces", "kernels"}) {
    if (!text.starts_with(type + "/")) continue;
    reference.type = type;
    text.remove_prefix(type.size() + 1);
    return;
  }
}

/// In "REVISION/PATH", "refs/pr/1" and "refs/convert/parquet" are one revision.
void take_revision(ModelReference& reference, std::string_view& text) {
  const bool is_special = text.starts_with("refs/pr/") || text.starts_with("refs/convert/");
  reference.revision = decode_if_encoded(take_until(text, '/'));
  for (int i = 0; is_special && i < 2; ++i) reference.revision.append("/") += take_until(text, '/');
}

bool is_site_page(std::string_view word) {
  return word == "tree" || word == "blob" || word == "resolve" || word == "raw" || word == "commit";
}

/// @return false for a page that shows no files
bool read_site_path(ModelReference& reference, std::string_view text) {
  reference.repository = take_until(text, '/');
  std::string_view word = take_until(text, '/');
  if (!word.empty() && (!is_site_page(word) || text.empty())) {
    reference.repository.append("/") += word;
    word = take_until(text, '/');
  }
  if (word.empty()) return text.empty();
  take_revision(reference, text);
  reference.path = decode_if_encoded(text);
  return is_site_page(word);
}

/// Without "//", everything after "@" is the revision, so that a branch may have a slash.
void read_hf_name(ModelReference& reference, std::string_view text, bool has_slashes) {
  const std::size_t second_slash = text.find('/', std::min(text.find('/'), text.size()) + 1);
  const std::size_t end = std::min({text.find('@'), second_slash, text.size()});
  reference.repository = text.substr(0, end);
  const bool has_revision = text.substr(end).starts_with('@');
  text.remove_prefix(std::min(end + 1, text.size()));
  if (has_revision && !has_slashes) {
    reference.revision = decode_if_encoded(text);
    return;
  }
  if (has_revision) take_revision(reference, text);
  reference.path = text;
}

/// @source huggingface_hub's validate_repo_id
bool is_hub_repository_id(std::string_view name) {
  const auto is_allowed = [](char c) {
    const char lower = ascii_lower(c);
    return (lower >= 'a' && lower <= 'z') || (c >= '0' && c <= '9') || c == '_' || c == '-' ||
           c == '.';
  };
  if (!is_safe_path(name) || name.find("--") != std::string_view::npos ||
      name.find("..") != std::string_view::npos)
    return false;
  while (!name.empty()) {
    const std::string_view part = take_until(name, '/');
    if (part.size() > repository_part_bytes_max || !std::ranges::all_of(part, is_allowed))
      return false;
  }
  return true;
}

}  // namespace

bool ModelReference::is_meant(std::string_view typed) {
  const std::string_view text = trim_pasted(typed);
  return iequals(text.substr(0, 3), "hf:") || hub_site_path(text).has_value();
}

FileResult<ModelReference> ModelReference::parse(std::string_view typed) {
  if (!is_meant(typed)) return FileError{"a repository is written hf:OWNER/NAME[@REVISION]"};
  std::string_view text = trim_pasted(typed);
  const bool has_prefix = iequals(text.substr(0, 3), "hf:");
  if (has_prefix) text.remove_prefix(3);
  const bool has_slashes = text.starts_with("//");
  if (has_slashes) text.remove_prefix(2);
  const auto site_path = hub_site_path(text);
  text = site_path.value_or(text);
  while (text.ends_with('/')) text.remove_suffix(1);

  ModelReference reference;
  take_type(reference, text);
  if (!site_path) {
    read_hf_name(reference, text, has_slashes);
  } else if (!read_site_path(reference, text)) {
    return FileError{"this page shows no files; write hf:OWNER/NAME[@REVISION]"};
  }
  if (site_path && reference.repository.ends_with(".git"))
    reference.repository.resize(reference.repository.size() - 4);
  if (!is_hub_repository_id(reference.repository)) {
    return FileError{
        "a repository is written hf:OWNER/NAME[@REVISION], each name with up to 96 letters, digits "
        "and single '-', '_' or '.'"};
  }
  if (!is_safe_path(reference.revision) || reference.revision.find("..") != std::string::npos)
    return FileError{"the revision is not the name of a branch, tag or commit"};
  if (!reference.path.empty() && !is_safe_path(reference.path))
    return FileError{"the path has a '..', an empty part, a backslash or a control character"};
  if (is_commit(to_lower(reference.revision))) reference.revision = to_lower(reference.revision);
  return reference;
}

std::string ModelReference::to_string() const {
  const std::string name = type == "models" ? repository : type + "/" + repository;
  if (!path.empty()) return "hf://" + name + "@" + encode_component(revision) + "/" + path;
  if (revision == "main") return "hf:" + name;
  const bool has_percent = revision.find('%') != std::string::npos;
  return "hf:" + name + "@" + (has_percent ? encode_component(revision) : revision);
}

std::string ModelReference::cache_folder() const {
  std::string name = type + "--" + repository;
  if (name.find('/') != std::string::npos) name.replace(name.find('/'), 1, "--");
  return name;
}

HubRoute ModelReference::info_route() const {
  return {HubRoute::Kind::info, type, repository, encode_component(revision), {}, {}};
}

HubRoute ModelReference::tree_route(std::string_view commit) const {
  return {HubRoute::Kind::tree, type, repository, std::string(commit), {}, "recursive=true"};
}

HubRoute ModelReference::file_route(std::string_view commit, std::string_view file_path) const {
  std::string encoded = encode_component(take_until(file_path, '/'));
  while (!file_path.empty()) encoded.append("/") += encode_component(take_until(file_path, '/'));
  return {HubRoute::Kind::file, type, repository, std::string(commit), encoded, {}};
}

}  // namespace waggle::mirror
