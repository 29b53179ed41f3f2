// Every format is reduced to named values first. A name counts by its letters alone, so
// aws_access_key_id, AWS_ACCESS_KEY_ID and AccessKeyId are one.
#include "objects/stores/credential_formats.hpp"

#include "base/files/json_document.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/url.hpp"
#include "objects/s3/access_keys.hpp"

#include <pugixml.hpp>

#include <algorithm>
#include <ctime>
#include <initializer_list>
#include <utility>
#include <vector>

namespace waggle::mirror::s3 {
namespace {

using NamedValues = std::map<std::string, std::string>;

constexpr const char* credential_forms =
    "write aws_access_key_id = ... and aws_secret_access_key = ..., or ACCESS:SECRET on one line";

std::string credential_field(std::string_view name) {
  std::string plain = to_lower(trim_pasted(name));
  std::erase_if(plain, [](char c) { return c == '_' || c == '-'; });
  return plain.starts_with("aws") ? plain.substr(3) : plain;
}

std::string first_value(const NamedValues& values, std::initializer_list<const char*> names) {
  for (const char* name : names) {
    const auto found = values.find(name);
    if (found != values.end() && !found->second.empty()) return found->second;
  }
  return {};
}

std::string access_key_in(const NamedValues& values) {
  return first_value(values, {"accesskeyid", "accesskey"});
}

/// @source RFC 3339
std::optional<std::int64_t> parse_expiration(const std::string& text) {
  std::tm time{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &time);
  if (rest == nullptr) return std::nullopt;
  while (*rest == '.' || (*rest >= '0' && *rest <= '9')) ++rest;
  std::tm zone{};
  if (*rest != '\0' && ::strptime(rest, "%z", &zone) == nullptr) return std::nullopt;
  return ::timegm(&time) - zone.tm_gmtoff;
}

CredentialsOrProblem credentials_in(const NamedValues& values) {
  ExpiringCredentials result;
  Credentials& found = result.credentials;
  found.access_key = access_key_in(values);
  found.secret_key = first_value(values, {"secretaccesskey", "secretkey"});
  found.session_token = first_value(values, {"sessiontoken", "securitytoken", "token"});
  if (found.access_key.empty()) return std::string("has no access key");
  if (found.secret_key.empty()) return std::string("has an access key but no secret key");
  const auto is_unsendable = [](unsigned char c) { return c <= ' ' || c >= 0x7f; };
  if (std::ranges::any_of(found.access_key + found.session_token, is_unsendable))
    return std::string("has a blank or non-ASCII character in its access key or session token");
  const std::string expiration = first_value(values, {"expiration"});
  if (expiration.empty()) return result;
  result.expires = parse_expiration(expiration);
  if (!result.expires) return std::string("has an expiration that is not an RFC 3339 time");
  return result;
}

/// The values by profile; those before any section are the default profile's.
std::map<std::string, NamedValues> read_profiles(const std::vector<SecretLine>& lines) {
  std::map<std::string, NamedValues> profiles;
  std::string profile = "default";
  for (const SecretLine& line : lines) {
    if (line.text.starts_with('[')) {
      std::string_view name = trim(std::string_view(line.text).substr(1, line.text.find(']') - 1));
      if (name.starts_with("profile ")) name.remove_prefix(8);
      profile = unwrapped(name);
    } else if (line.separator != ' ') {
      profiles[profile][credential_field(line.name)] = line.value;
    }
  }
  std::erase_if(profiles, [](const auto& entry) { return access_key_in(entry.second).empty(); });
  return profiles;
}

/// For a file without AWS's names: one ACCESS:SECRET line, or two with another program's names.
CredentialsOrProblem read_key_pair(const std::vector<SecretLine>& lines) {
  const SecretLine& line = lines.front();
  if (lines.size() == 2 && line.separator == '=' && named_key_part(line) == KeyPart::access_key &&
      named_key_part(lines[1]) == KeyPart::secret)
    return credentials_in({{"accesskey", line.value}, {"secretkey", lines[1].value}});
  const bool is_pair = line.separator != ' ' && line.text.find(':') < line.text.find('=') &&
                       line.name.find_first_of("\"'`,") == std::string::npos &&
                       !glob_matches("http*://*", line.text) &&
                       (line.separator == ':' || named_key_part(line) != KeyPart::secret);
  if (!is_pair) return line.note("has no access key; ") + credential_forms;
  if (lines.size() > 1) return lines[1].note("follows the key; ") + credential_forms;
  const bool has_bucket = is_s3fs_line(line);
  std::string_view secret = line.value;
  const std::string access_key = has_bucket ? std::string(take_until(secret, ':')) : line.name;
  auto read = credentials_in({{"accesskey", access_key}, {"secretkey", std::string(secret)}});
  if (const auto* problem = std::get_if<std::string>(&read)) return line.note(*problem);
  if (!has_bucket) std::get<ExpiringCredentials>(read).doubt = doubt_about_pair(line);
  return read;
}

void plan_web_identity(CredentialPlan& plan, const NamedValues& environment, std::string region) {
  const std::string role = first_value(environment, {"AWS_ROLE_ARN"});
  const std::string session = first_value(environment, {"AWS_ROLE_SESSION_NAME"});
  plan.kind = CredentialPlan::Kind::web_identity;
  plan.url = first_value(environment, {"AWS_ENDPOINT_URL_STS"});
  if (plan.url.empty()) {
    if (auto own = first_value(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"}); !own.empty())
      region = std::move(own);
    plan.url =
        "https://sts." + region + ".amazonaws.com" + (region.starts_with("cn-") ? ".cn" : "");
  }
  plan.description = "web identity (AWS_WEB_IDENTITY_TOKEN_FILE)";
  plan.form = "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleSessionName=" +
              encode_component(session.empty() ? "waggle" : session);
  // MinIO can take the policy from the token instead.
  if (!role.empty()) plan.form += "&RoleArn=" + encode_component(role);
}

void plan_instance_role(CredentialPlan& plan, const NamedValues& environment) {
  const std::string relative = first_value(environment, {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  plan.url = first_value(environment, {"AWS_CONTAINER_CREDENTIALS_FULL_URI"});
  if (plan.url.empty() && relative.starts_with('/')) plan.url = "http://169.254.170.2" + relative;
  if (!plan.url.empty()) {
    plan.kind = CredentialPlan::Kind::container;
    plan.description = "the container's role";
    plan.file = first_value(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"});
    plan.authorization = first_value(environment, {"AWS_CONTAINER_AUTHORIZATION_TOKEN"});
    return;
  }
  plan.description = "the instance role";
  if (iequals(first_value(environment, {"AWS_EC2_METADATA_DISABLED"}), "true")) {
    plan.fixed = std::string("AWS_EC2_METADATA_DISABLED turns it off");
    return;
  }
  plan.kind = CredentialPlan::Kind::instance;
  plan.url = without_final_slashes(first_value(environment, {"AWS_EC2_METADATA_SERVICE_ENDPOINT"}));
  if (plan.url.empty()) plan.url = "http://169.254.169.254";
}

}  // namespace

CredentialsOrProblem parse_credentials_file(std::string_view bytes, std::string_view profile) {
  const std::string text = decode_user_text(bytes);
  if (trim_pasted(text).starts_with('{')) return parse_credentials_json(text);
  const std::vector<SecretLine> lines = secret_lines(text);
  if (lines.empty()) return std::string("is empty; ") + credential_forms;
  const auto profiles = read_profiles(lines);
  if (profiles.empty()) return read_key_pair(lines);
  // A file without sections is meant for this use, whatever profile other files are read with.
  const bool has_sections = trim_pasted(text).starts_with('[') || text.find("\n[") != text.npos;
  const bool is_named = !profile.empty() && has_sections;
  const auto found = profiles.find(is_named ? std::string(profile) : "default");
  if (found != profiles.end()) return credentials_in(found->second);
  if (is_named) return "has no key in profile [" + std::string(profile) + "] (AWS_PROFILE)";
  if (profiles.size() == 1) return credentials_in(profiles.begin()->second);
  return std::string("has several profiles and no [default]; choose one with AWS_PROFILE");
}

CredentialsOrProblem parse_credentials_json(std::string_view json) {
  const JsonDocument document = parse_json_object(json);
  if (!document.problem.empty()) return "is not valid JSON: " + document.problem;
  const auto nested = document.root.find("Credentials");
  const bool is_nested = nested != document.root.end() && nested->is_object();
  NamedValues values;
  for (const auto& item : (is_nested ? *nested : document.root).items()) {
    if (item.value().is_string())
      values[credential_field(item.key())] = item.value().get<std::string>();
  }
  return credentials_in(values);
}

CredentialsOrProblem parse_sts_response(std::string_view xml) {
  pugi::xml_document document;
  if (!document.load_buffer(xml.data(), xml.size())) return std::string("is not XML");
  const pugi::xml_node root = document.document_element();
  if (const pugi::xml_node error = root.child("Error")) {
    return std::string("is the error ") + error.child_value("Code") + ": " +
           error.child_value("Message");
  }
  NamedValues values;
  for (const pugi::xml_node field :
       root.first_element_by_path("AssumeRoleWithWebIdentityResult/Credentials"))
    values[credential_field(field.name())] = trim_pasted(field.child_value());
  return credentials_in(values);
}

std::int64_t refresh_delay_seconds(std::int64_t seconds_left) {
  constexpr std::int64_t margin = 900;
  return std::max({seconds_left - margin, seconds_left / 2, std::int64_t{1}});
}

CredentialPlan plan_credentials(const std::string& credentials_file, bool uses_instance_role,
                                const std::string& region,
                                const std::map<std::string, std::string>& environment) {
  NamedValues variables;
  NamedValues keys;
  for (const auto& [name, value] : environment) {
    // A Kubernetes secret that was made with `echo` ends in a line feed.
    variables[name] = trim_pasted(value);
    keys[credential_field(name)] = trim_pasted(value);
  }
  CredentialPlan plan;
  plan.profile = first_value(variables, {"AWS_PROFILE"});
  if (credentials_file.empty() && !access_key_in(keys).empty()) {
    plan.description = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
    plan.fixed = credentials_in(keys);
    if (auto* problem = std::get_if<std::string>(&plan.fixed))
      problem->insert(0, "the environment ");
    return plan;
  }
  plan.file = credentials_file;
  if (plan.file.empty()) plan.file = first_value(variables, {"AWS_SHARED_CREDENTIALS_FILE"});
  if (!plan.file.empty()) {
    plan.kind = CredentialPlan::Kind::file;
    plan.description =
        credentials_file.empty() ? "AWS_SHARED_CREDENTIALS_FILE" : "credentials_file";
    return plan;
  }
  plan.file = first_value(variables, {"AWS_WEB_IDENTITY_TOKEN_FILE"});
  if (!plan.file.empty()) {
    plan_web_identity(plan, variables, region);
  } else if (uses_instance_role) {
    plan_instance_role(plan, variables);
  }
  return plan;
}

}  // namespace waggle::mirror::s3
