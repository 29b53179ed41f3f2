// The keys that hold network addresses.
#include "base/host_list.hpp"
#include "base/text.hpp"
#include "config/address_text.hpp"
#include "config/join_hint.hpp"
#include "config/validation.hpp"
#include "http/cidr.hpp"
#include "http/url.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace waggle::node {
namespace {

constexpr std::uint16_t transfer_group_port = 7948;

void validate_bind(ConfigResult& result, const char* key, std::vector<std::string>& entries,
                   const std::vector<std::string>& defaults) {
  const Endpoint usual = *Endpoint::parse(defaults.front());
  for (std::string& entry : entries) {
    if (const auto plain = plain_bind_entry(entry, usual)) {
      entry = *plain;
    } else {
      result.fail(key, in_quotes(entry) + " " + plain.error().reason);
    }
  }
}

void validate_advertise(ConfigResult& result) {
  const char* const key = "cluster.advertise";
  Config::Cluster& cluster = result.config.cluster;
  const std::string first = cluster.bind.empty() ? "" : cluster.bind.front();
  const auto bound = split_address(first.substr(std::min(first.rfind(':'), first.size())));
  const Endpoint usual{{}, bound ? bound->port.value_or(0) : std::uint16_t{0}};
  for (const std::string& entry : std::exchange(cluster.advertise, {})) {
    const auto plain = plain_bind_entry(entry, usual);
    const auto endpoint = Endpoint::parse(plain ? *plain : "");
    if (!endpoint) {
      const auto typed = split_address(entry);
      result.fail(key, in_quotes(entry) + " " +
                           (typed ? "is not address:port; host names are not resolved"
                                  : typed.error().reason));
    } else if (endpoint->is_unspecified() || endpoint->port == 0) {
      result.warn(key, in_quotes(entry) + " is ignored: other nodes cannot connect to it");
    } else if (cluster.advertise.size() == limits::member_addresses_max) {
      result.warn(key, in_quotes(entry) + " is ignored: the limit is 4 addresses");
    } else {
      cluster.advertise.push_back(*plain);
    }
  }
}

/// Each hint by itself; and one group per family, since a node is in one cluster.
void validate_join(ConfigResult& result) {
  const char* const key = "cluster.join";
  for (const std::string& list : std::exchange(result.config.cluster.join, {})) {
    std::string problem;
    for (std::string& entry : expand_host_list(list, problem))
      result.config.cluster.join.push_back(std::move(entry));
    if (!problem.empty()) result.fail(key, in_quotes(list) + " " + problem);
  }
  std::set<bool> group_families;
  for (const std::string& text : result.config.cluster.join) {
    const auto parsed = parse_join_hint(text);
    if (const auto* wrong = std::get_if<std::string>(&parsed)) {
      result.fail(key, in_quotes(text) + " " + *wrong);
      continue;
    }
    const auto& hint = std::get<JoinHint>(parsed);
    if (hint.kind == JoinHint::Kind::multicast &&
        !group_families.insert(hint.endpoint.is_v4()).second) {
      result.fail(key,
                  in_quotes(text) + " is a second multicast group of its IP family; keep only one");
    }
  }
}

/// Gossip's group has another port: each would take the other's datagrams for garbage.
void validate_multicast(ConfigResult& result) {
  const char* const key = "transfer.multicast";
  std::string& text = result.config.transfer.multicast;
  if (const auto enabled = parse_bool(text); enabled && !*enabled) text.clear();
  if (text.empty()) return;
  const std::string typed = text;
  const auto parsed = parse_join_hint("multicast:" + typed);
  const auto* hint = std::get_if<JoinHint>(&parsed);
  if (hint == nullptr || hint->kind != JoinHint::Kind::multicast)
    return result.fail(
        key, in_quotes(typed) + " is not a multicast group:port, such as 239.255.79.48:7948");
  const Endpoint group{hint->endpoint.address,
                       split_address(typed)->port.value_or(transfer_group_port)};
  text = group.to_string();
  for (const std::string& entry : result.config.cluster.join) {
    const auto joined = parse_join_hint(entry);
    const auto* other = std::get_if<JoinHint>(&joined);
    if (other == nullptr || other->endpoint != group) continue;
    const std::string message =
        in_quotes(typed) + " is also the gossip group in cluster.join; choose another port";
    // The daemon starts with the same group in two spellings.
    return entry == hint->text ? result.fail(key, message) : result.warn(key, message);
  }
}

void validate_clients(ConfigResult& result, const char* key, std::vector<std::string>& allow,
                      const std::vector<std::string>& bind) {
  for (std::string& entry : allow) {
    std::string block = mirror::iequals(entry, "localhost") ? "127.0.0.1" : entry;
    std::erase_if(block, [](char c) { return c == '[' || c == ']'; });
    if (mirror::Cidr::parse(block)) {
      entry = block;
    } else if (!bind.empty()) {
      result.fail(key, in_quotes(entry) + " is not an address or a CIDR such as 10.0.0.0/8");
    }
  }
}

/// Release 0.1 starts with any text in these keys, so a wrong one only turns the mirror off.
void validate_huggingface(ConfigResult& result) {
  Config::HuggingFace& hub = result.config.huggingface;
  const Config::HuggingFace defaults;
  const std::size_t earlier_errors = result.errors.size();
  validate_bind(result, "huggingface.bind", hub.bind, defaults.bind);
  if (hub.endpoint.empty()) hub.endpoint = defaults.endpoint;
  if (hub.endpoint.find("://") == std::string::npos) hub.endpoint.insert(0, "https://");
  const auto url = mirror::Url::parse(hub.endpoint);
  if (url && url->userinfo.empty() && url->target.find('?') == std::string::npos) {
    while (hub.endpoint.ends_with('/')) hub.endpoint.pop_back();
  } else {
    result.fail("huggingface.endpoint", "is not a URL such as https://huggingface.co");
    hub.endpoint.clear();
  }
  for (; result.errors.size() > earlier_errors; result.errors.pop_back()) {
    result.warnings.push_back(result.errors.back());
    result.warnings.back().message += "; the Hugging Face mirror is off";
    hub.bind.clear();
  }
  validate_clients(result, "huggingface.allow", hub.allow, hub.bind);
}

/// Release 0.1 starts with any text in objects.bind too.
void validate_objects_bind(ConfigResult& result) {
  const char* const key = "objects.bind";
  const std::size_t earlier_errors = result.errors.size();
  validate_bind(result, key, result.config.objects.bind, Config::Objects().bind);
  for (; result.errors.size() > earlier_errors; result.errors.pop_back())
    turn_listener_off(result, result.config.objects, "bind", result.errors.back().message);
}

void validate_tls_pair(ConfigResult& result, TlsListener& listener) {
  if (listener.bind.empty() || listener.tls_cert.empty() == listener.tls_key.empty()) return;
  const bool has_cert = listener.tls_key.empty();
  turn_listener_off(result, listener, has_cert ? "tls_cert" : "tls_key",
                    "needs " + listener.key(has_cert ? "tls_key" : "tls_cert") + " too");
}

/// A name counts for every port and scheme, so a pasted URL is reduced to its host.
std::optional<std::string> plain_host_name(const std::string& text) {
  const std::string scheme = text.find("://") == std::string::npos ? "http://" : "";
  const auto url = mirror::Url::parse(scheme + text);
  if (!url || url->origin.host.starts_with('.')) return std::nullopt;
  std::string name = url->origin.host;
  if (name.ends_with('.')) name.pop_back();
  return name;
}

void validate_host_names(ConfigResult& result) {
  for (std::string& name : result.config.node.host_names) {
    if (Endpoint::parse_address(name, 0)) continue;
    const std::string wildcard = name.starts_with("*.") ? "*." : "";
    if (const auto host = plain_host_name(name.substr(wildcard.size()))) {
      name = wildcard + *host;
    } else {
      result.fail("node.host_names",
                  in_quotes(name) + " is not a name such as waggle.example or *.nodes.example");
    }
  }
}

/// A domain may be written as its wildcard record, *.s3.example.
void validate_object_domains(ConfigResult& result) {
  for (std::string& name : result.config.objects.domains) {
    const auto host = plain_host_name(name.substr(name.starts_with("*.") ? 2 : 0));
    if (host && !Endpoint::parse_address(*host, 0) && host->find('*') == std::string::npos) {
      name = *host;
    } else {
      result.fail("objects.domains", in_quotes(name) + " is not a host name such as s3.example");
    }
  }
}

}  // namespace

void validate_addresses(ConfigResult& result) {
  Config& config = result.config;
  const Config defaults;
  if (config.cluster.bind.empty())
    result.fail("cluster.bind", "needs at least one address, such as [::]:7947");
  if (config.mirror.bind.empty())
    result.warn("mirror.bind", "is empty, so no client can pull from this node");
  validate_bind(result, "cluster.bind", config.cluster.bind, defaults.cluster.bind);
  validate_bind(result, "mirror.bind", config.mirror.bind, defaults.mirror.bind);
  validate_bind(result, "ops.bind", config.ops.bind, defaults.ops.bind);
  validate_advertise(result);
  validate_join(result);
  validate_multicast(result);
  validate_clients(result, "mirror.allow", config.mirror.allow, config.mirror.bind);
  validate_huggingface(result);
  validate_objects_bind(result);
  for (TlsListener* listener : config.tls_listeners()) validate_tls_pair(result, *listener);
  validate_host_names(result);
  validate_object_domains(result);
}

void turn_listener_off(ConfigResult& result, TlsListener& listener, const char* name,
                       const std::string& problem) {
  if (&listener == &result.config.mirror) return result.fail(listener.key(name), problem);
  result.warn(listener.key(name), problem + "; " + listener.title + " is off");
  listener.bind.clear();
}

}  // namespace waggle::node
