// The command always has as_caller, so a pod never reads with the node's credentials.
#include "csi/volume_request.hpp"

#include "base/text.hpp"
#include "http/url.hpp"
#include "naming/content_name.hpp"
#include "naming/secret_authorization.hpp"
#include "trees/file_names.hpp"

#include <algorithm>

namespace waggle::csi {
namespace {

using mirror::FileError;
using mirror::value_in;

/// Separated by commas or line breaks.
std::vector<std::string> list_in(const Strings& strings, const char* key) {
  std::string text = value_in(strings, key);
  std::ranges::replace(text, '\n', ',');
  std::vector<std::string> items;
  for (const std::string_view typed : mirror::split_at(text, ','))
    items.emplace_back(mirror::trim_pasted(typed));
  std::erase(items, "");
  return items;
}

}  // namespace

mirror::FileResult<VolumeRequest> VolumeRequest::of(const std::string& directory,
                                                    const Strings& attributes,
                                                    const Strings& secrets) {
  for (const auto& [key, value] : attributes) {
    const bool is_known = key == "source" || key == "layout" || key == "include" ||
                          key == "exclude" || key == "offline" || key == "with";
    if (!is_known && !key.starts_with("csi.storage.k8s.io/") &&
        !key.starts_with("storage.kubernetes.io/"))
      return FileError{"volumeAttributes has the unknown key " + mirror::quote_name(key) +
                       "; use source, layout, include, exclude, offline and with"};
  }
  const std::string source = value_in(attributes, "source");
  const mirror::ContentName name = mirror::read_content_name(source);
  if (const auto* problem = std::get_if<std::string>(&name)) {
    return FileError{"volumeAttributes.source: " + (source.empty() ? "it is missing" : *problem) +
                     "; write hf:REPO[@REV], an artifact's name, s3://BUCKET/PREFIX or a URL"};
  }
  const auto authorization = mirror::authorization_in_secret(name, secrets);
  if (!authorization) return authorization.error();
  VolumeRequest request{mirror::shown_name(name), "/api/v1/commands?verb=mount&as_caller=true",
                        *authorization};
  const auto add = [&request](const std::string& parameter, std::string_view value) {
    if (!value.empty()) request.target += "&" + parameter + "=" + mirror::encode_component(value);
  };
  add("what", source);
  add("mount", directory);
  if (const std::string layout = value_in(attributes, "layout"); !layout.empty())
    request.layout = layout;
  add("layout", request.layout);
  for (const char* list : {"include", "exclude"}) {
    for (const std::string& glob : list_in(attributes, list)) {
      add(list, glob);
      request.selection.append(" --").append(list).append(" ").append(glob);
    }
  }
  request.selection.erase(0, 1);
  add("offline", mirror::to_lower(value_in(attributes, "offline")));
  for (const std::string& typed : list_in(attributes, "with")) {
    add("with", typed);
    request.with.push_back(mirror::shown_name(mirror::read_content_name(typed)));
  }
  return request;
}

}  // namespace waggle::csi
