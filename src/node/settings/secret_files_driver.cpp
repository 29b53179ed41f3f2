// Each file is judged by the function that the daemon reads it with.
#include "node/settings/secret_files_driver.hpp"

#include "base/digest.hpp"
#include "base/io/read_file_driver.hpp"
#include "http/auth/ca_file_driver.hpp"
#include "http/auth/credential_store_driver.hpp"
#include "http/server/server_certificate_driver.hpp"
#include "node/settings/settings_driver.hpp"
#include "objects/stores/credential_source_driver.hpp"

#include <ctime>
#include <filesystem>
#include <system_error>
#include <utility>
#include <variant>

namespace waggle::node {
namespace {

bool is_pipe(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_fifo(path, ignored);
}

SecretFile& add_secret_file(SecretFiles& files, const std::string& key, const std::string& path) {
  SecretFile& file = files[key];
  file.path = path;
  if (is_pipe(path)) return file;
  const TextFile text = read_text_file(path);
  if (text.problem.empty()) file.fingerprint = sha256_of(as_bytes(text.bytes)).hex();
  return file;
}

void add_file_problem(SecretFile& file, std::string problem) {
  if (!problem.empty()) file.problems.push_back(std::move(problem));
}

void inspect_password(SecretFile& file, const std::string& username) {
  const auto password = read_password(file.path);
  if (!password) return add_file_problem(file, password.error().reason);
  if (password->empty()) return file.doubts.push_back(file.path + " is empty");
  const std::string part(mirror::doubtful_password_part(*password, username));
  if (part.empty()) return;
  file.doubts.push_back(
      part + " in " + file.path +
      " are sent as part of the password; write it alone if that is not intended");
}

void inspect_token(SecretFile& file) {
  const auto [token, problem] = read_node_token(file.path);
  add_file_problem(file, problem);
  if (token.empty() && problem.empty()) file.doubts.push_back(file.path + " has no token");
}

void inspect_credentials(SecretFile& file, const BucketConfig& bucket) {
  const auto read = mirror::s3::inspect_credentials_file(mirror::s3::plan_store_credentials(
      {mirror::s3::provider_named(bucket.provider), bucket.endpoint, file.path,
       bucket.instance_role, bucket.region},
      cloud_environment()));
  if (const auto* problem = std::get_if<std::string>(&read))
    return add_file_problem(file, *problem);
  const std::string doubt =
      mirror::s3::doubt_about(std::get<mirror::s3::ExpiringCredentials>(read), std::time(nullptr));
  if (!doubt.empty()) file.doubts.push_back(file.path + ": " + doubt);
}

void inspect_access_keys(SecretFile& file) {
  mirror::s3::ParsedAccessKeys parsed = read_access_keys(file.path, {});
  file.problems = std::move(parsed.problems);
  file.doubts = std::move(parsed.doubts);
  if (parsed.keys.empty() && file.problems.empty())
    file.doubts.push_back(file.path + " has no key; write ACCESS:SECRET on each line");
}

void inspect_certificate(SecretFiles& files, const TlsListener& listener) {
  SecretFile& cert = add_secret_file(files, listener.key("tls_cert"), listener.tls_cert);
  SecretFile& key = add_secret_file(files, listener.key("tls_key"), listener.tls_key);
  const auto loaded = mirror::ServerCertificate::load(cert.path, key.path);
  if (const auto* problem = std::get_if<std::string>(&loaded))
    add_file_problem(problem->starts_with(key.path + " ") ? key : cert, *problem);
}

}  // namespace

SecretFiles inspect_secret_files(const Config& config) {
  SecretFiles files;
  const auto add = [&](const std::string& key, const std::string& path) {
    return path.empty() || is_pipe(path) ? nullptr : &add_secret_file(files, key, path);
  };
  for (const auto& [name, registry] : config.upstream.registries) {
    if (SecretFile* file = add(registry_key(name, "ca_file"), registry.ca_file))
      add_file_problem(*file, mirror::ca_file_problem(file->path));
    if (SecretFile* file = add(registry_key(name, "password_file"), registry.password_file))
      inspect_password(*file, registry.username);
  }
  if (SecretFile* file = add("upstream.docker_config", config.upstream.docker_config))
    add_file_problem(*file, mirror::docker_config_problem(file->path));
  if (SecretFile* file = add("huggingface.token_file", config.huggingface.token_file))
    inspect_token(*file);
  if (SecretFile* file = add("objects.access_keys_file", config.objects.access_keys_file))
    inspect_access_keys(*file);
  for (const auto& [name, bucket] : config.objects.buckets) {
    if (bucket.credentials_file.empty()) continue;
    inspect_credentials(
        add_secret_file(files, bucket_key(name, "credentials_file"), bucket.credentials_file),
        bucket);
  }
  for (const TlsListener* listener : config.tls_listeners()) {
    if (listener->uses_tls()) inspect_certificate(files, *listener);
  }
  return files;
}

mirror::ParsedToken read_node_token(const std::string& path) {
  const auto text = read_password(path);
  if (!text) return {{}, text.error().reason};
  mirror::ParsedToken parsed = mirror::parse_token(*text);
  if (!parsed.problem.empty()) parsed.problem.insert(0, path + ": ");
  return parsed;
}

mirror::s3::ParsedAccessKeys read_access_keys(const std::string& path,
                                              const mirror::s3::AccessKeys& in_use) {
  const TextFile text = read_text_file(path);
  mirror::s3::ParsedAccessKeys parsed = mirror::s3::parse_access_keys(text.bytes, in_use);
  for (std::string& problem : parsed.problems) problem.insert(0, path + ": ");
  for (std::string& doubt : parsed.doubts) doubt.insert(0, path + ": ");
  if (!text.problem.empty()) parsed.problems.push_back(path + " " + text.problem);
  return parsed;
}

}  // namespace waggle::node
