// Sources: Google's AIP-4110 to AIP-4117, and Microsoft's pages on the client credentials flow and
// on managed identities.
#include "objects/stores/cloud_credentials.hpp"

#include "base/bytes.hpp"
#include "base/files/json_document.hpp"
#include "base/files/json_text.hpp"
#include "base/text.hpp"
#include "base/user_text.hpp"
#include "http/date.hpp"
#include "http/url.hpp"
#include "objects/stores/azure_messages.hpp"
#include "objects/stores/azure_sas.hpp"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace waggle::mirror::s3 {

namespace {

using CloudVariables = std::map<std::string, std::string>;

constexpr const char* google_token_url = "https://oauth2.googleapis.com/token";
constexpr const char* azure_resource = "https://storage.azure.com/";
constexpr const char* azure_forms =
    "write a SAS, an account key, a connection string or a service principal's JSON";
constexpr std::int64_t usual_token_seconds = 3600;

std::string text_or(std::string text, std::string otherwise) {
  return text.empty() ? std::move(otherwise) : std::move(text);
}

std::string variable_in(const CloudVariables& variables, const char* name) {
  const auto found = variables.find(name);
  return found == variables.end() ? "" : std::string(trim_pasted(found->second));
}

bool is_sendable(std::string_view text) {
  return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

void plan_token(CredentialPlan& plan, std::string description, std::string url,
                const Fields& form = {}) {
  plan.kind = CredentialPlan::Kind::oauth;
  plan.description = std::move(description);
  plan.url = std::move(url);
  plan.form = encode_query(form);
}

/// @param secret  empty: the plan's file has a federated token
void plan_entra(CredentialPlan& plan, const CloudVariables& variables, const std::string& tenant,
                const std::string& client, const std::string& secret) {
  std::string authority = without_final_slashes(
      text_or(variable_in(variables, "AZURE_AUTHORITY_HOST"), "login.microsoftonline.com"));
  if (authority.find("://") == std::string::npos) authority.insert(0, "https://");
  plan_token(
      plan,
      secret.empty() ? "workload identity (AZURE_FEDERATED_TOKEN_FILE)" : "the service principal",
      authority + "/" + encode_component(tenant) + "/oauth2/v2.0/token",
      {{"grant_type", "client_credentials"},
       {"client_id", client},
       {"scope", std::string(azure_resource) + ".default"}});
  plan.form +=
      secret.empty()
          ? "&client_assertion_type=" +
                encode_component("urn:ietf:params:oauth:client-assertion-type:jwt-bearer") +
                "&client_assertion="
          : "&client_secret=" + encode_component(secret);
}

void plan_managed_identity(CredentialPlan& plan, const CloudVariables& variables) {
  std::string url = variable_in(variables, "IDENTITY_ENDPOINT");
  const std::string header = variable_in(variables, "IDENTITY_HEADER");
  const bool is_machine = url.empty() || header.empty();
  if (is_machine)
    url = without_final_slashes(text_or(variable_in(variables, "AZURE_POD_IDENTITY_AUTHORITY_HOST"),
                                        "http://169.254.169.254")) +
          "/metadata/identity/oauth2/token";
  Fields query{{"api-version", is_machine ? "2018-02-01" : "2019-08-01"},
               {"resource", azure_resource}};
  if (auto client = variable_in(variables, "AZURE_CLIENT_ID"); !client.empty())
    query.emplace_back("client_id", std::move(client));
  plan_token(plan, "the managed identity", url + "?" + encode_query(query));
  plan.token.headers = {
      {is_machine ? "Metadata" : "X-IDENTITY-HEADER", is_machine ? "true" : header}};
}

std::string_view without_quotes(std::string_view text) {
  text = trim_pasted(text);
  while (text.starts_with('"') || text.starts_with('\'')) text.remove_prefix(1);
  while (text.ends_with('"') || text.ends_with('\'')) text.remove_suffix(1);
  return text;
}

/// Drops the parameters of a listing's URL, and encodes the plus signs of a decoded signature.
std::string plain_sas(std::string_view query) {
  std::string sas;
  for (const std::string_view field : split_at(query, '&')) {
    if (field.starts_with("restype=") || field.starts_with("comp=")) continue;
    if (!sas.empty()) sas += '&';
    for (const char c : field)
      sas += c == '+' && field.starts_with("sig=") ? "%2B" : std::string(1, c);
  }
  return sas;
}

/// Takes a line, or a part of a connection string. Anything that is neither a SAS nor a key is
/// ignored.
void read_azure_item(std::string_view item, Credentials& found) {
  std::string_view value = item = without_quotes(item);
  const std::string name = to_lower(trim(take_until(value, '=')));
  if (glob_matches("*azure_*connection_string", name)) {
    item = value = without_quotes(value);
    take_until(value, '=');
  }
  const bool is_named = name.find('?') == std::string::npos &&
                        (name.find('_') != std::string::npos || name == "sas" || name == "key" ||
                         name == "accountkey" || name == "sharedaccesssignature");
  if (iequals(item.substr(0, item.find('=')), "AccountName") ||
      (is_named && name.ends_with("_account"))) {
    found.access_key = without_quotes(value);
    return;
  }
  if (is_named) item = without_quotes(value);
  item.remove_prefix(item.find('?') + 1);
  constexpr std::size_t key_bytes_min = 32;
  if (std::string sas = plain_sas(item); parameter_of(decode_query(sas), "sig")) {
    found.sas = std::move(sas);
  } else if (from_base64(item).value_or(Bytes()).size() >= key_bytes_min) {
    found.secret_key = item;
  }
}

void read_azure_line(std::string_view line, Credentials& found) {
  for (const std::string_view item : split_at(line, ';')) read_azure_item(item, found);
}

/// The last SAS that consecutive lines add up to, of as many lines as possible; or empty.
std::string joined_sas(const std::vector<std::string_view>& lines) {
  constexpr std::size_t lines_max = 64;
  if (lines.size() > lines_max) return {};
  for (std::size_t end = lines.size(); end > 0; --end) {
    for (std::size_t first = 0; first < end; ++first) {
      std::string joined;
      for (std::size_t index = first; index < end; ++index) {
        joined += trim_pasted(lines[index]);
        if (joined.ends_with('\\')) joined = trim(joined.substr(0, joined.size() - 1));
      }
      Credentials found;
      read_azure_line(with_plain_ampersands(joined), found);
      if (is_one_sas(found.sas)) return found.sas;
    }
  }
  return {};
}

CredentialsOrProblem parse_azure_secret(std::string_view text, const std::string& account) {
  Credentials found{account, "", ""};
  std::vector<std::string_view> lines;
  for (const std::string_view line : split_at(text, '\n')) {
    if (trim_pasted(line).empty() || trim_pasted(line).starts_with('#')) continue;
    lines.push_back(line.substr(0, line.find(" #")));
    read_azure_line(with_plain_ampersands(std::string(lines.back())), found);
  }
  if (std::string sas = joined_sas(lines); !sas.empty()) found.sas = std::move(sas);
  std::string unwrapped(text);
  std::erase_if(unwrapped, [](char c) { return c == '\r' || c == '\n'; });
  if (from_base64(unwrapped)) read_azure_item(unwrapped, found);
  if (!found.sas.empty()) {
    if (!is_sendable(found.sas) || found.sas.find('#') != std::string::npos)
      return std::string("has a SAS with a blank, # or non-ASCII character");
    return ExpiringCredentials{
        {"", "", "", "", found.sas}, sas_expiry(found.sas), sas_doubt(found.sas)};
  }
  if (found.secret_key.empty() || !is_sendable(found.access_key))
    return std::string("has no credential for Azure; ") + azure_forms;
  return ExpiringCredentials{found, std::nullopt};
}

void plan_azure(CredentialPlan& plan, const CloudVariables& variables, bool uses_instance_role) {
  for (const char* name :
       {"AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_KEY", "AZURE_STORAGE_CONNECTION_STRING"}) {
    if (variable_in(variables, name).empty()) continue;
    plan.description = name;
    plan.fixed = parse_azure_secret(variable_in(variables, name), plan.account);
    return;
  }
  const std::string tenant = variable_in(variables, "AZURE_TENANT_ID");
  const std::string client = variable_in(variables, "AZURE_CLIENT_ID");
  const std::string secret = variable_in(variables, "AZURE_CLIENT_SECRET");
  if (secret.empty()) plan.file = variable_in(variables, "AZURE_FEDERATED_TOKEN_FILE");
  if (secret.empty() && plan.file.empty()) {
    if (uses_instance_role) plan_managed_identity(plan, variables);
  } else if (tenant.empty() || client.empty()) {
    plan.description = "the AZURE_* variables";
    plan.fixed = std::string("set both AZURE_TENANT_ID and AZURE_CLIENT_ID");
  } else {
    plan_entra(plan, variables, tenant, client, secret);
  }
}

/// The output of `az ad sp create-for-rbac`, with or without --json-auth. @return what is wrong, or
/// nothing
std::string plan_principal(CredentialPlan& plan, const JsonDocument& file,
                           const CloudVariables& variables) {
  const auto either = [&](const char* name, const char* other) {
    return text_or(text_in(file.root, name), text_in(file.root, other));
  };
  const std::string tenant = either("tenant", "tenantId");
  const std::string client = either("appId", "clientId");
  const std::string secret = either("password", "clientSecret");
  if (tenant.empty() || client.empty() || secret.empty())
    return "a service principal needs tenant, appId and password";
  plan_entra(plan, variables, tenant, client, secret);
  return {};
}

/// @return what is wrong, or nothing
std::string plan_external_account(CredentialPlan& plan, const JsonDocument& file) {
  const auto source = file.root.find("credential_source");
  if (source != file.root.end()) plan.file = text_in(*source, "file");
  if (plan.file.empty())
    return "an external_account needs credential_source.file; other sources are not supported";
  if (source->contains("format"))
    plan.token.file_member = text_in(source->at("format"), "subject_token_field_name");
  plan.token.impersonation_url = text_in(file.root, "service_account_impersonation_url");
  plan_token(plan, "workload identity federation",
             text_or(text_in(file.root, "token_url"), "https://sts.googleapis.com/v1/token"),
             {{"grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"},
              {"audience", text_in(file.root, "audience")},
              {"scope", "https://www.googleapis.com/auth/cloud-platform"},
              {"requested_token_type", "urn:ietf:params:oauth:token-type:access_token"},
              {"subject_token_type", text_in(file.root, "subject_token_type")}});
  plan.form += "&subject_token=";
  return {};
}

/// @return what is wrong, or nothing
std::string plan_google_file(CredentialPlan& plan, const JsonDocument& file) {
  const std::string type = text_in(file.root, "type");
  const std::string url = text_or(text_in(file.root, "token_uri"), google_token_url);
  if (type == "external_account") return plan_external_account(plan, file);
  if (type == "authorized_user") {
    Fields form{{"grant_type", "refresh_token"}};
    for (const char* name : {"client_id", "client_secret", "refresh_token"})
      form.emplace_back(name, text_in(file.root, name));
    plan_token(plan, "the user's login", url, form);
    return {};
  }
  if (type != "service_account")
    return "its type must be service_account, external_account or authorized_user";
  plan_token(plan, "the service account's key", url,
             {{"grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"}});
  plan.form += "&assertion=";
  plan.token.private_key = text_in(file.root, "private_key");
  plan.token.key_id = text_in(file.root, "private_key_id");
  plan.token.issuer = text_in(file.root, "client_email");
  const bool is_usable = !plan.token.issuer.empty() && !signed_assertion(plan, 0).empty();
  return is_usable ? ""
                   : "a service account needs client_email, and an RSA private_key in PEM format";
}

std::string jwt_part(ByteView bytes) {
  std::string text = to_base64(bytes);
  std::erase(text, '=');
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// Azure writes some numbers as strings.
std::optional<std::int64_t> seconds_in(const nlohmann::json& object, const char* name) {
  unsigned long long seconds = 0;
  const bool is_valid = object.contains(name) &&
                        parse_decimal(without_quotes(dump_json(object.at(name))), seconds) &&
                        seconds <= UINT32_MAX;
  return is_valid ? std::optional(static_cast<std::int64_t>(seconds)) : std::nullopt;
}

}  // namespace

CredentialPlan plan_store_credentials(const CredentialSettings& settings,
                                      const CloudVariables& environment) {
  if (settings.is_anonymous) return {};
  if (settings.provider == Provider::s3)
    return plan_credentials(settings.credentials_file, settings.uses_instance_role, settings.region,
                            environment);
  CredentialPlan plan;
  plan.provider = settings.provider;
  plan.roles.environment = environment;
  plan.account = azure_account(settings.endpoint);
  plan.file = settings.credentials_file;
  if (plan.file.empty() && plan.provider == Provider::gcs)
    plan.file = variable_in(environment, "GOOGLE_APPLICATION_CREDENTIALS");
  if (!plan.file.empty()) {
    plan.kind = CredentialPlan::Kind::file;
    plan.description =
        settings.credentials_file.empty() ? "GOOGLE_APPLICATION_CREDENTIALS" : "credentials_file";
  } else if (plan.provider == Provider::azure) {
    plan_azure(plan, environment, settings.uses_instance_role);
  } else if (settings.uses_instance_role) {
    std::string host = "169.254.169.254";
    for (const char* name : {"GCE_METADATA_IP", "GCE_METADATA_ROOT", "GCE_METADATA_HOST"})
      host = text_or(variable_in(environment, name), host);
    plan_token(plan, "Google's metadata server",
               "http://" + host + "/computeMetadata/v1/instance/service-accounts/default/token");
    plan.token.headers = {{"Metadata-Flavor", "Google"}};
  }
  return plan;
}

std::optional<RoleChain> plan_exchange(const CredentialPlan& plan, std::string_view credentials,
                                       std::string_view config) {
  if (plan.provider == Provider::s3) return plan_role(plan, credentials, config);
  const std::string text = decode_user_text(credentials);
  if (!trim_pasted(text).starts_with('{')) return std::nullopt;
  const JsonDocument file = parse_json_object(text);
  RoleChain chain;
  if (!file.problem.empty()) {
    chain.problem = "it is not valid JSON: " + file.problem;
  } else if (plan.provider == Provider::azure) {
    if (file.root.contains("connectionString")) return std::nullopt;
    chain.problem = plan_principal(chain.source, file, plan.roles.environment);
  } else if (file.root.contains("type")) {
    chain.problem = plan_google_file(chain.source, file);
  } else {
    return std::nullopt;  // an HMAC key
  }
  return chain;
}

CredentialsOrProblem parse_store_credentials(const CredentialPlan& plan, std::string_view bytes) {
  if (plan.provider != Provider::azure) return parse_credentials_file(bytes, plan.profile);
  // `az storage account` prints its keys and connection strings as JSON.
  const std::string text = decode_user_text(bytes);
  const nlohmann::json json = parse_json(text);
  const std::string printed = json.is_array() && !json.empty() ? text_in(json.front(), "value")
                                                               : text_in(json, "connectionString");
  return parse_azure_secret(text_or(printed, text), plan.account);
}

std::string doubt_about(const ExpiringCredentials& given, std::int64_t unix_seconds) {
  if (!given.expires || *given.expires > unix_seconds) return given.doubt;
  const std::string end = format_date(*given.expires, "%Y-%m-%d %H:%M UTC");
  return given.credentials.sas.empty() ? "the credentials expired on " + end + "; get new ones"
                                       : "the SAS expired on " + end + "; create a new one";
}

std::string signed_assertion(const CredentialPlan& plan, std::int64_t unix_seconds) {
  const std::string& pem = plan.token.private_key;
  const std::unique_ptr<BIO, decltype(&BIO_free)> input(
      BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
  const auto no_password = [](char*, int, int, void*) { return 0; };
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      PEM_read_bio_PrivateKey(input.get(), nullptr, no_password, nullptr), &EVP_PKEY_free);
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> context(EVP_MD_CTX_new(),
                                                                        &EVP_MD_CTX_free);
  const nlohmann::json header = {{"alg", "RS256"}, {"typ", "JWT"}, {"kid", plan.token.key_id}};
  const nlohmann::json claims = {{"iss", plan.token.issuer},
                                 {"scope", gcs_read_scope},
                                 {"aud", plan.url},
                                 {"iat", unix_seconds},
                                 {"exp", unix_seconds + usual_token_seconds}};
  const std::string text =
      jwt_part(as_bytes(dump_json(header))) + "." + jwt_part(as_bytes(dump_json(claims)));
  Bytes signature(key ? static_cast<std::size_t>(EVP_PKEY_size(key.get())) : 0);
  std::size_t size = signature.size();
  const bool is_signed =
      key && EVP_PKEY_base_id(key.get()) == EVP_PKEY_RSA &&
      EVP_DigestSignInit(context.get(), nullptr, EVP_sha256(), nullptr, key.get()) == 1 &&
      EVP_DigestSign(context.get(), as_uchar(MutableByteView(signature)), &size,
                     as_uchar(as_bytes(text)), text.size()) == 1;
  ERR_clear_error();
  return is_signed ? text + "." + jwt_part(ByteView(signature).first(size)) : "";
}

CredentialsOrProblem parse_token_response(std::string_view json, std::int64_t unix_seconds) {
  const nlohmann::json response = parse_json(json);
  const std::string token =
      text_or(text_in(response, "access_token"), text_in(response, "accessToken"));
  if (!is_sendable(token)) {
    // The description may quote the request, so only Microsoft's error number is taken from it.
    const std::string description = text_in(response, "error_description");
    const std::string number =
        description.starts_with("AADSTS")
            ? " " + description.substr(0, description.find_first_not_of("ADST0123456789"))
            : "";
    const std::string code = text_in(response, "error");
    const bool has_code =
        !code.empty() && code.find_first_not_of("abcdefghijklmnopqrstuvwxyz_") == std::string::npos;
    return has_code ? "is the error " + code + number : "has no access token";
  }
  const std::int64_t expires =
      std::min(unix_seconds + seconds_in(response, "expires_in").value_or(usual_token_seconds),
               seconds_in(response, "expires_on").value_or(INT64_MAX));
  return ExpiringCredentials{{"", "", "", token}, expires};
}

}  // namespace waggle::mirror::s3
