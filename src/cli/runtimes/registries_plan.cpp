// One entry per registry, one per longer prefix below it, and one per known other port of its host.
#include "cli/runtimes/registries_plan.hpp"
#include "base/text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <sstream>

namespace waggle::cli {
namespace {

constexpr std::string_view drop_in_header =
    "# Written by `waggle registries apply`; `waggle registries revert` removes it.\n";
constexpr std::string_view drop_in_advice =
    "# These entries repeat and replace those of earlier files. Edit those, then apply again.\n";
constexpr std::string_view directory_note = "# waggle: created this directory";
constexpr std::string_view registry_note = "# waggle: registry ";

/// True for lower-case letters and digits joined by ".", "_", "__" or dashes.
/// @source OCI distribution specification, the grammar of <name>
bool is_path_component(std::string_view text) {
  constexpr std::string_view letters = "abcdefghijklmnopqrstuvwxyz0123456789";
  if (text.find_first_of(letters) != 0) return false;
  for (auto at = text.find_first_not_of(letters); at != std::string_view::npos;) {
    const auto next = text.find_first_of(letters, at);
    if (next == std::string_view::npos) return false;
    const auto separator = text.substr(at, next - at);
    if (separator != "." && separator != "_" && separator != "__" &&
        separator.find_first_not_of('-') != std::string_view::npos)
      return false;
    at = text.find_first_not_of(letters, next);
  }
  return true;
}

bool serves_tags(const mirror::TomlValue& mirror) {
  return mirror::toml_string(mirror, "pull-from-mirror") != "digest-only";
}

std::string recorded_options(const DropInRequest::Mirror& mirror) {
  std::string text = mirror.resolves_tags ? " --resolve-tags" : "";
  if (mirror.apptainer == ApptainerRoute::mirror) text += " --apptainer mirror";
  if (mirror.apptainer == ApptainerRoute::direct) text += " --apptainer direct";
  return mirror.has_apptainer_login ? text + " (login)" : text;
}

/// Collects the entries of the drop-in.
class DropInBuilder {
 public:
  explicit DropInBuilder(const RegistriesFiles& files) : files_(files) {}

  DropIn::Registry add_registry(const std::string& registry, const DropInRequest::Mirror& mirror) {
    std::set<std::string> prefixes{registry};
    for (const auto& [prefix, entry] : files_.earlier.entries()) {
      if (prefix.starts_with(registry + "/")) prefixes.insert(prefix);
    }
    DropIn::Registry result;
    std::vector<std::string> notes;
    for (const auto& prefix : prefixes) {
      auto entry = files_.earlier.entry_for(prefix);
      auto note = obstacle(entry);
      if (note.empty()) {
        note = insert_mirror(entry, mirror);
        // Apptainer reads only the entry of the host itself.
        if (prefix == host_part(prefix)) {
          if (auto kept = keep_apptainers_source(entry, mirror); !kept.empty())
            notes.push_back(std::move(kept));
        }
        entries_[prefix] = std::move(entry);
        result.asks_waggle = true;
      }
      if (!note.empty()) notes.push_back(prefix == registry ? note : prefix + ": " + note);
    }
    result.message = fmt::format("{}", fmt::join(notes, "; "));
    return result;
  }

  /// A prefix "host" also captures "host:5000", and appending ":5000" to waggle's location gives
  /// an invalid name, which fails the pull. An entry for the port keeps such a registry as it was.
  void protect_other_ports() {
    auto hosts = files_.earlier.mentioned_hosts();
    for (const auto& host : files_.later.mentioned_hosts()) hosts.push_back(host);
    hosts.insert(hosts.end(), files_.certificate_hosts.begin(), files_.certificate_hosts.end());
    for (const auto& host : hosts) {
      const auto colon = host.find(':');
      if (colon == std::string::npos || !entries_.contains(host.substr(0, colon))) continue;
      if (entries_.contains(host) || files_.earlier.entries().contains(host)) continue;
      const auto entry = files_.earlier.entry_for(host);
      if (!conflicts(entry)) entries_[host] = entry;
    }
  }

  [[nodiscard]] std::string format() const {
    std::string text;
    for (const auto& [prefix, entry] : entries_) text += "\n" + entry.format();
    return text;
  }

 private:
  /// Why waggle must not or cannot be a mirror for this entry; empty if it can.
  [[nodiscard]] std::string obstacle(const RegistryEntry& entry) const {
    if (const auto later = files_.later.entries().find(entry.prefix);
        later != files_.later.entries().end())
      return later->second.file + " is read later and replaces the entry";
    for (const auto* conf : {&files_.earlier, &files_.later}) {
      const auto* winner = conf->find(entry.prefix);
      if (winner != nullptr && winner->prefix.starts_with('*') &&
          winner->prefix.size() >= entry.prefix.size())
        return fmt::format("{} of {} takes precedence", winner->prefix, winner->file);
      if (conf == &files_.later && winner != nullptr)
        return fmt::format("would hide {} of {}", winner->prefix, winner->file);
    }
    if (is_blocked(entry)) return "blocked, and a mirror would bypass that";
    if (needs_signatures(files_.policy_json, entry.prefix))
      return "policy.json requires signatures, which clients would not find through a mirror";
    if (!mirror_path(entry.location)) return entry.location + " cannot be part of a mirror's path";
    if (conflicts(entry))
      return "another entry for " + entry.location + " has a different `insecure` or `blocked`";
    return {};
  }

  /// Clients check `blocked` against the rewritten name.
  [[nodiscard]] bool is_blocked(const RegistryEntry& entry) const {
    const auto* target = files_.earlier.find(entry.location);
    if (entry.is_set("blocked") || (target != nullptr && target->is_set("blocked"))) return true;
    const auto& all = files_.earlier.entries();
    return entry.location != entry.prefix &&
           std::any_of(all.begin(), all.end(), [&](const auto& other) {
             return other.second.is_set("blocked") && other.first.starts_with(entry.location + "/");
           });
  }

  /// Clients reject a file in which two entries for one location disagree.
  [[nodiscard]] bool conflicts(const RegistryEntry& entry) const {
    return std::any_of(entries_.begin(), entries_.end(), [&](const auto& other) {
      return other.second.location == entry.location &&
             (other.second.is_set("insecure") != entry.is_set("insecure") ||
              other.second.is_set("blocked") != entry.is_set("blocked"));
    });
  }

  /// Returns a note if waggle is not asked first for everything.
  static std::string insert_mirror(RegistryEntry& entry, const DropInRequest::Mirror& mirror) {
    const auto location = mirror.address + "/" + mirror_path(entry.location).value_or("");
    auto& mirrors = entry.mirrors;
    // An entry for waggle that was written by hand may lack the registry in its location.
    std::erase_if(mirrors, [&](const mirror::TomlValue& other) {
      return host_part(mirror::toml_string(other, "location")) == mirror.address;
    });
    mirror::TomlValue ours{{"location", location}, {"insecure", true}};
    const bool digests_only = entry.is_set("mirror-by-digest-only");
    if (digests_only || mirror.resolves_tags ||
        std::none_of(mirrors.begin(), mirrors.end(), serves_tags)) {
      mirrors.insert(mirrors.begin(), ours);
      return digests_only ? "mirror-by-digest-only is set: pulls by tag do not use waggle" : "";
    }
    // The other mirror may give a tag another image than the registry does.
    ours["pull-from-mirror"] = "digest-only";
    mirrors.insert(mirrors.begin(), ours);
    ours["pull-from-mirror"] = "tag-only";
    mirrors.push_back(ours);
    return "pulls by tag ask the existing mirrors before waggle (--resolve-tags changes that)";
  }

  /// Apptainer uses the first mirror for everything, whatever its `pull-from-mirror` says. Where
  /// waggle must not be that mirror, Apptainer's former source goes in front of it, limited to one
  /// kind of pull for the other clients. Returns a note if so. @pre waggle is the first mirror
  static std::string keep_apptainers_source(RegistryEntry& entry,
                                            const DropInRequest::Mirror& mirror) {
    auto& mirrors = entry.mirrors;
    const bool leaves_tags = !serves_tags(mirrors.front());
    if (!mirror.keeps_apptainer_direct() &&
        (!leaves_tags || mirror.apptainer == ApptainerRoute::mirror))
      return {};
    const bool has_other = mirrors.size() > 1;
    mirror::TomlValue source{{"location", entry.location}, {"insecure", entry.is_set("insecure")}};
    if (has_other) source = mirrors[1];
    const bool is_for_tags = leaves_tags && serves_tags(source);
    if (!entry.is_set("mirror-by-digest-only") && !source.contains("pull-from-mirror"))
      source["pull-from-mirror"] = "digest-only";
    if (is_for_tags) source["pull-from-mirror"] = "tag-only";
    std::string note = fmt::format(
        "Apptainer{} from {}{} (--apptainer mirror changes that)",
        is_for_tags ? " still pulls" : ", and other clients by digest, still pull",
        mirror::toml_string(source, "location"),
        mirror.has_apptainer_login ? ", because Apptainer would not use a stored login at a mirror"
                                   : "");
    mirrors.insert(mirrors.begin(), std::move(source));
    return note;
  }

  const RegistriesFiles& files_;
  std::map<std::string, RegistryEntry> entries_;
};

}  // namespace

ApptainerRoute parse_apptainer_route(std::string_view text) {
  if (text == "mirror") return ApptainerRoute::mirror;
  return text == "direct" ? ApptainerRoute::direct : ApptainerRoute::automatic;
}

std::optional<DropInRequest> parse_drop_in(std::string_view text) {
  if (!text.starts_with(drop_in_header)) return std::nullopt;
  DropInRequest request;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    request.created_directory |= line == directory_note;
    if (!line.starts_with(registry_note)) continue;
    std::istringstream words(line.substr(registry_note.size()));
    std::string registry;
    DropInRequest::Mirror mirror;
    words >> registry >> mirror.address;
    for (std::string option; words >> option;) {
      mirror.resolves_tags |= option == "--resolve-tags";
      mirror.has_apptainer_login |= option == "(login)";
      if (option == "--apptainer" && words >> option)
        mirror.apptainer = parse_apptainer_route(option);
    }
    request.registries[registry] = mirror;
  }
  return request;
}

DropIn build_drop_in(const RegistriesFiles& files, const DropInRequest& request) {
  DropIn result{.text = fmt::format("{}{}", drop_in_header, drop_in_advice)};
  if (request.created_directory) result.text += fmt::format("{}\n", directory_note);
  DropInBuilder builder(files);
  for (const auto& [registry, mirror] : request.registries) {
    result.text += fmt::format("{}{} {}{}\n", registry_note, registry, mirror.address,
                               recorded_options(mirror));
    result.registries[registry] = builder.add_registry(registry, mirror);
  }
  builder.protect_other_ports();
  result.text += builder.format();
  return result;
}

bool is_current(const RegistriesFiles& files) {
  const auto request = parse_drop_in(files.drop_in.value_or(""));
  return request && files.problem.empty() && build_drop_in(files, *request).text == files.drop_in;
}

std::string other_ports_note(const DropInRequest& request) {
  std::vector<std::string> hosts;
  for (const auto& [registry, mirror] : request.registries) {
    if (registry != "docker.io" && registry.find_first_of(":/") == std::string::npos)
      hosts.push_back(registry);
  }
  if (hosts.empty()) return {};
  return fmt::format(
      "; if a pull from another port of {} fails with \"invalid reference format\", run `waggle "
      "registries apply HOST:PORT`",
      fmt::join(hosts, " or "));
}

std::optional<std::string> mirror_path(std::string_view name) {
  std::string host = mirror::to_lower(host_part(name));
  const auto rest = name.substr(host.size());
  if (const auto colon = host.find(':'); colon != std::string::npos) {
    if (host.find_first_not_of("0123456789", colon + 1) != std::string::npos) return std::nullopt;
    host[colon] = '_';
  } else if (host != "localhost" && host.find('.') == std::string::npos) {
    return std::nullopt;
  }
  std::string path = host + std::string(rest);
  if (!std::ranges::all_of(mirror::split_at(path, '/'), is_path_component)) return std::nullopt;
  return path;
}

}  // namespace waggle::cli
