// Only Azure can check the signature, so everything here is judged by the parameters alone.
#include "objects/stores/azure_sas.hpp"

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "http/date.hpp"
#include "objects/s3/s3_request.hpp"

#include <algorithm>
#include <set>

namespace waggle::mirror::s3 {
namespace {

bool is_sas_field(std::string_view name, std::string_view value) {
  constexpr std::size_t name_bytes_max = 7;
  constexpr std::size_t version_bytes = 10;
  if (name == "api-version" || name.starts_with("rsc")) return true;
  if (!name.starts_with('s') || name.size() > name_bytes_max || name != to_lower(name))
    return false;
  while (name == "sig" && value.ends_with('=')) value.remove_suffix(1);
  return !value.empty() && !value.contains('=') &&
         (name != "sv" || value.size() <= version_bytes) && (name != "sr" || value.size() <= 2);
}

}  // namespace

std::string with_plain_ampersands(std::string text) {
  for (const std::string_view escape : {"\\u0026", "&amp;", "&#38;", "&#x26;"}) {
    for (auto at = text.find(escape); at != std::string::npos; at = text.find(escape, at))
      text.replace(at, escape.size(), "&");
  }
  return text;
}

bool is_one_sas(std::string_view query) {
  std::set<std::string> names;
  for (const auto& [name, value] : decode_query(query)) {
    if (!is_sas_field(name, value) || !names.insert(name).second) return false;
  }
  return names.contains("sig") && !query.contains(' ');
}

std::optional<std::int64_t> sas_expiry(std::string_view query) {
  const Fields fields = decode_query(query);
  std::optional<std::int64_t> earliest;
  // A user delegation SAS also ends with its key.
  for (const char* name : {"se", "ske"}) {
    std::string_view text = parameter_of(fields, name).value_or("");
    text = text.substr(0, text.find_first_of(".Z"));
    for (const char* format : {"%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d"}) {
      if (const auto end = text.empty() ? std::nullopt : parse_date(text, format))
        earliest = std::min(*end, earliest.value_or(*end));
    }
  }
  return earliest;
}

std::string sas_doubt(std::string_view query) {
  constexpr std::size_t signature_bytes = 32;
  const Fields fields = decode_query(query);
  const auto field = [&](const char* name) { return parameter_of(fields, name).value_or(""); };
  const auto lacks = [](const std::string& what) {
    return "the SAS lacks " + what + ", so it may be cut short; copy all of it again";
  };
  if (field("sv").empty()) return lacks("the parameter sv");
  if (field("sr").empty() && field("srt").empty()) return lacks("the parameter sr or srt");
  // A stored access policy may have the expiry and the permissions.
  for (const char* name : {"se", "sp"}) {
    if (field(name).empty() && field("si").empty())
      return lacks(std::string("the parameter ") + name);
  }
  if (from_base64(field("sig")).value_or(Bytes()).size() != signature_bytes)
    return lacks("a whole signature");
  if (!field("sp").empty() && !field("sp").contains('r'))
    return "the SAS does not permit reading; create one with the permissions read and list";
  if (!field("ss").empty() && !field("ss").contains('b'))
    return "the SAS is not for the Blob service; create one that is";
  return {};
}

}  // namespace waggle::mirror::s3
