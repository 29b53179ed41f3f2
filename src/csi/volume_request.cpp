// The command always has as_caller, so a pod never reads with the node's credentials.
#include "csi/volume_request.hpp"

#include "base/files/secret_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/auth/docker_config.hpp"
#include "http/url.hpp"
#include "naming/content_name.hpp"
#include "trees/file_names.hpp"

#include <algorithm>

namespace waggle::csi {
namespace {

using mirror::FileError;
using Authorization = mirror::FileResult<std::string>;

std::string value_in(const Strings& strings, const char* key) {
  const auto found = strings.find(key);
  return found == strings.end() ? "" : std::string(mirror::trim_pasted(found->second));
}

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

Authorization header_value(std::string text) {
  if (printable_text(text) != text) return FileError{"the secret has a control character"};
  return {boost::system::in_place_value, std::move(text)};
}

Authorization hub_authorization(const Strings& secrets) {
  const char* key = secrets.contains("HF_TOKEN") ? "HF_TOKEN" : "token";
  const mirror::ParsedToken parsed = mirror::parse_token(value_in(secrets, key));
  if (!parsed.problem.empty())
    return FileError{std::string(key) + " in the secret: " + parsed.problem};
  return header_value(parsed.token.empty() ? "" : "Bearer " + parsed.token);
}

Authorization registry_authorization(const Strings& secrets, const mirror::ImageName& image) {
  const std::string json = value_in(secrets, ".dockerconfigjson");
  if (json.empty()) return header_value("");
  std::string problem;
  const auto config = mirror::DockerConfig::parse(json, &problem);
  if (!config) return FileError{".dockerconfigjson in the secret: " + problem};
  const auto login = config->find(image.registry, image.repository);
  if (!login) return header_value("");
  if (!login->registry_token.empty()) return header_value("Bearer " + login->registry_token);
  return header_value(mirror::basic_authorization(login->username, login->password));
}

Authorization store_authorization(const Strings& secrets) {
  const std::string key = value_in(secrets, "AWS_ACCESS_KEY_ID");
  const std::string secret = value_in(secrets, "AWS_SECRET_ACCESS_KEY");
  const std::string token = value_in(secrets, "AWS_SESSION_TOKEN");
  if (key.empty() != secret.empty())
    return FileError{"the secret needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"};
  return header_value(key.empty() ? ""
                                  : mirror::basic_authorization(
                                        key, token.empty() ? secret : secret + "\n" + token));
}

Authorization authorization_for(const mirror::ContentName& name, const Strings& secrets) {
  if (std::holds_alternative<mirror::ModelReference>(name)) return hub_authorization(secrets);
  if (const auto* image = std::get_if<mirror::ImageName>(&name))
    return registry_authorization(secrets, *image);
  const auto* objects = std::get_if<mirror::ObjectReference>(&name);
  return objects != nullptr && !objects->is_url() ? store_authorization(secrets) : header_value("");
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
  const Authorization authorization = authorization_for(name, secrets);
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
