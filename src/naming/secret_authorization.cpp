// The keys have the names that each kind's own clients use.
#include "naming/secret_authorization.hpp"

#include "base/files/secret_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/auth/auth_challenge.hpp"
#include "http/auth/docker_config.hpp"

namespace waggle::mirror {
namespace {

using SecretHeader = FileResult<std::string>;

SecretHeader checked_header(std::string text) {
  if (printable_text(text) != text) return FileError{"the secret has a control character"};
  return {boost::system::in_place_value, std::move(text)};
}

SecretHeader hub_header_in(const SecretValues& secrets) {
  const char* key = secrets.contains("HF_TOKEN") ? "HF_TOKEN" : "token";
  const ParsedToken parsed = parse_token(value_in(secrets, key));
  if (!parsed.problem.empty())
    return FileError{std::string(key) + " in the secret: " + parsed.problem};
  return checked_header(parsed.token.empty() ? "" : "Bearer " + parsed.token);
}

SecretHeader registry_header_in(const SecretValues& secrets, const ImageName& image) {
  const std::string json = value_in(secrets, ".dockerconfigjson");
  if (json.empty()) return checked_header("");
  std::string problem;
  const auto config = DockerConfig::parse(json, &problem);
  if (!config) return FileError{".dockerconfigjson in the secret: " + problem};
  const auto login = config->find(image.registry, image.repository);
  if (!login) return checked_header("");
  if (!login->registry_token.empty()) return checked_header("Bearer " + login->registry_token);
  return checked_header(basic_authorization(login->username, login->password));
}

SecretHeader store_header_in(const SecretValues& secrets) {
  const std::string key = value_in(secrets, "AWS_ACCESS_KEY_ID");
  const std::string secret = value_in(secrets, "AWS_SECRET_ACCESS_KEY");
  const std::string token = value_in(secrets, "AWS_SESSION_TOKEN");
  if (key.empty() != secret.empty())
    return FileError{"the secret needs both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"};
  return checked_header(
      key.empty() ? "" : basic_authorization(key, token.empty() ? secret : secret + "\n" + token));
}

}  // namespace

std::string value_in(const SecretValues& values, const char* key) {
  const auto found = values.find(key);
  return found == values.end() ? "" : std::string(trim_pasted(found->second));
}

SecretHeader authorization_in_secret(const ContentName& name, const SecretValues& secrets) {
  if (std::holds_alternative<ModelReference>(name)) return hub_header_in(secrets);
  if (const auto* image = std::get_if<ImageName>(&name)) return registry_header_in(secrets, *image);
  const auto* objects = std::get_if<ObjectReference>(&name);
  return objects != nullptr && !objects->is_url() ? store_header_in(secrets) : checked_header("");
}

}  // namespace waggle::mirror
