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
#include <array>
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
  return profiles;
}

/// A file without sections is meant for this use, whatever profile other files are read with.
bool has_sections(std::string_view text) {
  return trim_pasted(text).starts_with('[') || text.find("\n[") != text.npos;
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

/// @source botocore, partitions.json and the endpoint rules of STS
std::string sts_host(const std::string& region, bool wants_fips) {
  constexpr std::array<std::pair<const char*, const char*>, 7> domains = {
      {{"cn-", "amazonaws.com.cn"},
       {"eusc-", "amazonaws.eu"},
       {"us-iso-", "c2s.ic.gov"},
       {"us-isob-", "sc2s.sgov.gov"},
       {"eu-isoe-", "cloud.adc-e.uk"},
       {"us-isof-", "csp.hci.ic.gov"},
       {"", "amazonaws.com"}}};
  const auto* const domain = std::ranges::find_if(
      domains, [&](const auto& entry) { return region.starts_with(entry.first); });
  // GovCloud's only endpoint is a FIPS endpoint.
  return (wants_fips && !region.starts_with("us-gov-") ? "sts-fips." : "sts.") + region + "." +
         domain->second;
}

RoleSettings role_settings(const NamedValues& environment, const std::string& bucket_region) {
  RoleSettings roles;
  roles.environment = environment;
  roles.region = first_value(environment, {"AWS_REGION", "AWS_DEFAULT_REGION"});
  if (roles.region.empty()) roles.region = bucket_region;
  roles.sts_url = first_value(environment, {"AWS_ENDPOINT_URL_STS"});
  const bool wants_fips = iequals(first_value(environment, {"AWS_USE_FIPS_ENDPOINT"}), "true");
  if (roles.sts_url.empty()) roles.sts_url = "https://" + sts_host(roles.region, wants_fips);
  return roles;
}

/// @param profile  with the names of credential_field()
std::string sts_form(const char* action, const NamedValues& profile) {
  const std::string session = first_value(profile, {"rolesessionname"});
  std::string form = std::string("Action=") + action + "&Version=2011-06-15&RoleSessionName=" +
                     encode_component(session.empty() ? "waggle" : session);
  // MinIO needs no RoleArn: it can take the policy from the token.
  for (const char* name : {"RoleArn", "DurationSeconds", "ExternalId"}) {
    const std::string value = first_value(profile, {to_lower(name).c_str()});
    if (!value.empty()) form.append("&").append(name).append("=").append(encode_component(value));
  }
  return form;
}

void plan_web_identity(CredentialPlan& plan, const RoleSettings& roles, NamedValues profile) {
  profile.erase("externalid");
  plan.kind = CredentialPlan::Kind::web_identity;
  plan.description = "web identity (AWS_WEB_IDENTITY_TOKEN_FILE)";
  plan.file = first_value(profile, {"webidentitytokenfile"});
  plan.url = roles.sts_url;
  plan.form = sts_form("AssumeRoleWithWebIdentity", profile);
}

NamedValues by_credential_field(const NamedValues& environment) {
  NamedValues values;
  for (const auto& [name, value] : environment) values[credential_field(name)] = value;
  return values;
}

void plan_environment_keys(CredentialPlan& plan, const NamedValues& environment) {
  plan.description = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
  plan.fixed = credentials_in(by_credential_field(environment));
  if (auto* problem = std::get_if<std::string>(&plan.fixed)) problem->insert(0, "the environment ");
}

void plan_instance_role(CredentialPlan& plan, const NamedValues& environment) {
  const std::string relative = first_value(environment, {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"});
  plan.url = first_value(environment, {"AWS_CONTAINER_CREDENTIALS_FULL_URI"});
  if (relative.starts_with('/')) plan.url = "http://169.254.170.2" + relative;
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
  const bool is_ipv6 =
      iequals(first_value(environment, {"AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"}), "IPv6");
  if (plan.url.empty()) plan.url = is_ipv6 ? "http://[fd00:ec2::254]" : "http://169.254.169.254";
}

/// Beside keys, a role without a source is a leftover, as in a saved environment.
bool names_role(const NamedValues& profile) {
  const bool has_source =
      !first_value(profile, {"sourceprofile", "credentialsource", "webidentitytokenfile"}).empty();
  return !first_value(profile, {"rolearn"}).empty() &&
         (has_source || access_key_in(profile).empty());
}

/// Plans a profile's credential_source. Returns what is wrong with it, or nothing.
std::string plan_named_source(CredentialPlan& plan, const RoleSettings& roles,
                              const std::string& source) {
  if (iequals(source, "Environment")) {
    plan_environment_keys(plan, roles.environment);
    return {};
  }
  const bool is_container = iequals(source, "EcsContainer");
  if (!is_container && !iequals(source, "Ec2InstanceMetadata")) {
    return "needs source_profile, web_identity_token_file, or a credential_source of Environment, "
           "EcsContainer or Ec2InstanceMetadata";
  }
  if (!roles.uses_instance_role) return "uses the machine's role, which needs instance_role: true";
  NamedValues environment = roles.environment;
  std::erase_if(environment, [&](const auto& entry) {
    return !is_container && entry.first.starts_with("AWS_CONTAINER_");
  });
  plan_instance_role(plan, environment);
  if (is_container && plan.kind != CredentialPlan::Kind::container)
    return "uses the container's role, but no AWS_CONTAINER_CREDENTIALS_* variable is set";
  return {};
}

/// Follows source_profile to the first credentials. Returns what is wrong with profile `name`,
/// which is the last one visited, or nothing.
std::string follow_profiles(RoleChain& chain, const std::map<std::string, NamedValues>& profiles,
                            std::string& name, const RoleSettings& roles) {
  while (chain.forms.size() < profiles.size()) {
    const NamedValues& profile = profiles.at(name);
    if (profile.contains("mfaserial")) return "needs an MFA code, which a daemon cannot enter";
    if (!first_value(profile, {"webidentitytokenfile"}).empty()) {
      plan_web_identity(chain.source, roles, profile);
      return {};
    }
    chain.forms.insert(chain.forms.begin(), sts_form("AssumeRole", profile));
    const std::string source = first_value(profile, {"sourceprofile"});
    const std::string named_source = first_value(profile, {"credentialsource"});
    if (source.empty()) return plan_named_source(chain.source, roles, named_source);
    if (!named_source.empty()) return "has both source_profile and credential_source";
    const auto next = profiles.find(source);
    if (next == profiles.end()) return "has a source_profile that does not exist";
    name = source;
    // The keys of a source go before its role, so a profile can be its own source.
    if (!access_key_in(next->second).empty() || !names_role(next->second)) {
      chain.source.fixed = credentials_in(next->second);
      const auto* problem = std::get_if<std::string>(&chain.source.fixed);
      return problem != nullptr ? *problem : "";
    }
  }
  return "is part of a cycle of source_profile";
}

}  // namespace

CredentialsOrProblem parse_credentials_file(std::string_view bytes, std::string_view profile) {
  const std::string text = decode_user_text(bytes);
  if (trim_pasted(text).starts_with('{')) return parse_credentials_json(text);
  const std::vector<SecretLine> lines = secret_lines(text);
  if (lines.empty()) return std::string("is empty; ") + credential_forms;
  auto profiles = read_profiles(lines);
  std::erase_if(profiles, [](const auto& entry) { return access_key_in(entry.second).empty(); });
  if (profiles.empty()) return read_key_pair(lines);
  const bool is_named = !profile.empty() && has_sections(text);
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
  pugi::xml_node result = root.child("AssumeRoleResult");
  if (!result) result = root.child("AssumeRoleWithWebIdentityResult");
  for (const pugi::xml_node field : result.child("Credentials"))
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
  // A Kubernetes secret that was made with `echo` ends in a line feed.
  for (const auto& [name, value] : environment) variables[name] = trim_pasted(value);
  const NamedValues fields = by_credential_field(variables);
  CredentialPlan plan;
  plan.profile = first_value(variables, {"AWS_PROFILE"});
  plan.roles = role_settings(variables, region);
  plan.roles.uses_instance_role = uses_instance_role;
  if (credentials_file.empty() && !access_key_in(fields).empty()) {
    plan_environment_keys(plan, variables);
    return plan;
  }
  if (credentials_file.empty())
    plan.roles.config_file = first_value(variables, {"AWS_CONFIG_FILE"});
  plan.file = credentials_file;
  if (plan.file.empty()) plan.file = first_value(variables, {"AWS_SHARED_CREDENTIALS_FILE"});
  if (!plan.file.empty()) {
    plan.kind = CredentialPlan::Kind::file;
    plan.description =
        credentials_file.empty() ? "AWS_SHARED_CREDENTIALS_FILE" : "credentials_file";
    return plan;
  }
  if (!first_value(variables, {"AWS_WEB_IDENTITY_TOKEN_FILE"}).empty()) {
    plan_web_identity(plan, plan.roles, fields);
  } else if (uses_instance_role) {
    plan_instance_role(plan, variables);
  } else if (plan.roles.config_file.empty() &&
             !first_value(variables, {"AWS_CONTAINER_CREDENTIALS_FULL_URI",
                                      "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"})
                  .empty()) {
    plan.warning =
        "requests are not signed; to use EKS Pod Identity or the container's role, set "
        "instance_role: true";
  }
  return plan;
}

std::optional<RoleChain> plan_role(const CredentialPlan& plan, std::string_view credentials,
                                   std::string_view config) {
  const std::string text = decode_user_text(credentials);
  auto profiles = read_profiles(secret_lines(text));
  for (auto& [name, values] : read_profiles(secret_lines(decode_user_text(config))))
    profiles[name].merge(values);
  const bool is_named = !plan.profile.empty() && (has_sections(text) || !config.empty());
  std::string name = is_named ? plan.profile : "default";
  if (!is_named && config.empty() && profiles.size() == 1) name = profiles.begin()->first;
  if (!profiles.contains(name) || !names_role(profiles.at(name))) return std::nullopt;
  RoleChain chain;
  const std::string description = "the role of profile [" + name + "]";
  const std::string problem = follow_profiles(chain, profiles, name, plan.roles);
  if (!problem.empty()) chain.problem = "profile [" + name + "] " + problem;
  chain.source.description = description;
  return chain;
}

}  // namespace waggle::mirror::s3
