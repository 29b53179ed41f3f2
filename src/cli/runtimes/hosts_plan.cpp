// A new directory hides the one that containerd read before, so it gets a copy of that one's
// settings. A new `_default` hides all later roots, so each of their registries gets a directory.
#include "cli/runtimes/hosts_plan.hpp"

#include "base/files/toml_document.hpp"
#include "cli/runtimes/host_route.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace waggle::cli {
namespace {

using Action = HostsChange::Action;
using Names = std::vector<std::string>;

bool has_name(const Names& names, const std::string& name) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

void add_name(Names& names, const std::string& name) {
  if (!has_name(names, name)) names.push_back(name);
}

std::string current_text(const HostsTree& tree, const std::string& name) {
  const auto* directory = tree.find(tree.own_root, name);
  return directory == nullptr ? "" : directory->hosts_toml.value_or("");
}

/// The directories named, or all of the own root.
Names chosen_names(const HostsTree& tree, const Names& registries) {
  Names names;
  for (const auto& registry : registries) add_name(names, tree.own_name(registry));
  for (const auto& directory : tree.directories) {
    if (registries.empty() && directory.root == tree.own_root) add_name(names, directory.name);
  }
  return names;
}

/// Names, in the own root, for the registries whose settings a `_default` there would hide: those
/// of later roots, and excluded ones.
Names hidden_by_default(const HostsTree& tree) {
  Names names;
  for (const auto& directory : tree.directories) {
    if (directory.root > tree.own_root && directory.name != default_host &&
        tree.lookup_original(directory.name) == &directory)
      add_name(names, tree.own_name(directory.name));
  }
  for (const auto& [registry, reason] : tree.excluded) {
    if (registry != default_host) add_name(names, tree.own_name(registry));
  }
  return names;
}

HostsChange take_out(const HostsTree& tree, const std::string& name) {
  const auto removal = remove_mirror(current_text(tree, name));
  if (!removal.removed) {
    const auto* directory = tree.find(tree.own_root, name);
    return {.name = name,
            .state = "unchanged",
            .message = directory == nullptr ? "" : directory->read_problem};
  }
  const bool is_ours = removal.text.empty() && removal.origin != HostsOrigin::file;
  return {.name = name,
          .state = "reverted",
          .action = is_ours ? Action::remove : Action::write,
          .text = removal.text,
          .origin = removal.origin};
}

/// Leaves the registry as it is without waggle.
HostsChange leave_out(const HostsTree& tree, const std::string& name, const std::string& state,
                      const std::string& why) {
  auto change = take_out(tree, name);
  change.state = state;
  change.message = why;
  return change;
}

HostsOrigin origin_for(const HostsTree& tree, const std::string& name) {
  const auto* directory = tree.find(tree.own_root, name);
  if (directory == nullptr) return tree.new_origin;
  if (!directory->hosts_toml) return HostsOrigin::new_file;
  return remove_mirror(*directory->hosts_toml).origin;
}

/// Keeps a registry of hidden_by_default() visible without putting waggle in front of it.
HostsChange copy_only(const HostsTree& tree, const std::string& name) {
  const auto* source = tree.lookup_original(name);
  auto route = source == nullptr ? HostRoute{} : route_as_copy(tree, *source, name, "");
  route.extras.verb = tree.runtime;
  // An empty `host` table makes containerd 1.x read the file.
  if (route.extras.tables.empty() && route.obstacle.empty()) route.extras.tables = "[host]\n";
  HostsChange change{.name = name, .state = "skipped", .message = route.obstacle};
  change.text = block_without_mirror(origin_for(tree, name), route.extras);
  change.is_private = source != nullptr && source->is_private;
  if (change.message.empty()) change.message = tree.exclusion(name);
  if (route.is_complete && change.text != current_text(tree, name)) change.action = Action::write;
  return change;
}

std::string describe_others(const HostRoute& route, bool leaves_tags) {
  if (route.other_hosts.empty()) return {};
  return fmt::format(
      "behind it: {}; waggle asks the registry itself unless upstream.registries names an "
      "endpoint{}",
      fmt::join(route.other_hosts, ", "),
      leaves_tags ? "; tags are resolved without waggle (--resolve-tags changes that)" : "");
}

HostsChange put_in_front(const HostsTree& tree, const std::string& name, HostRoute route,
                         const HostsRequest& request) {
  if (!route.problem.empty()) return {.name = name, .state = "refused", .message = route.problem};
  if (!route.obstacle.empty()) return leave_out(tree, name, "skipped", route.obstacle);
  const auto* directory = tree.find(tree.own_root, name);
  const bool had_file = directory != nullptr && directory->hosts_toml;
  const bool leaves_tags = request.tags == TagPolicy::unless_mirrored && route.others_resolve_tags;
  const std::string before = current_text(tree, name);
  route.extras.verb = tree.runtime;
  auto edit = add_mirror(
      before,
      {request.mirror_url, request.tags != TagPolicy::never && !leaves_tags, request.mirror_ca},
      origin_for(tree, name), directory == nullptr ? Names{} : directory->files, route.extras);
  if (!edit.problem.empty()) return {.name = name, .state = "refused", .message = edit.problem};
  HostsChange change{.name = name, .message = describe_others(route, leaves_tags)};
  if (edit.text != before) {
    change.state = had_file ? "added" : "created";
    change.action = Action::write;
    change.text = std::move(edit.text);
    return change;
  }
  const auto hosts = parse_hosts_toml(before).hosts;
  const bool is_first = !hosts.empty() && hosts.front().url == request.mirror_url;
  change.state = is_first ? "unchanged" : "not first";
  if (!is_first) change.message = "written by hand behind others: move its section to the front";
  return change;
}

/// @param must_exist  waggle's `_default` would hide the registry if it had no directory
HostsChange plan_directory(const HostsTree& tree, const std::string& name,
                           const HostsRequest& request, bool must_exist) {
  const auto* source = tree.lookup_original(name);
  if (source != nullptr && source->root < tree.own_root)
    return leave_out(tree, name, "skipped", "containerd reads " + tree.path(*source) + " instead");
  const auto* own = tree.find(tree.own_root, name);
  const bool is_users = own != nullptr && !own->is_generated();
  if (const auto why = tree.exclusion(name); !why.empty())
    return must_exist && !is_users ? copy_only(tree, name) : leave_out(tree, name, "skipped", why);
  if (is_users)
    return put_in_front(tree, name, route_in_place(tree, *own, request.mirror_url), request);
  if (!tree.unseen_root.empty() && (source == nullptr || source->root != tree.own_root))
    return leave_out(tree, name, "skipped",
                     "might hide " + tree.unseen_root +
                         ", which is not mounted here (Helm: containerd.otherCertsDirs)");
  if (source == nullptr) return put_in_front(tree, name, {}, request);

  const auto route = route_as_copy(tree, *source, name, request.mirror_url);
  if (!route.problem.empty()) {
    return leave_out(
        tree, name, "refused",
        fmt::format("would hide {}/hosts.toml: {}", tree.path(*source), route.problem));
  }
  if (must_exist && !route.obstacle.empty() && route.is_complete) return copy_only(tree, name);
  auto change = put_in_front(tree, name, route, request);
  change.is_private = source->is_private;
  return change;
}

/// `_default`, unless it would hide a directory whose settings cannot be copied.
HostsChange plan_default(const HostsTree& tree, const Names& hidden, const HostsRequest& request) {
  for (const auto& name : hidden) {
    const auto* source = tree.lookup_original(name);
    if (source != nullptr && !route_as_copy(tree, *source, name, request.mirror_url).is_complete)
      return leave_out(tree, default_host, "skipped", "would hide " + tree.path(*source));
  }
  auto change = plan_directory(tree, default_host, request, false);
  change.needs_earlier = !hidden.empty();
  return change;
}

/// The settings of a hosts.toml apart from waggle's own table.
mirror::TomlValue settings_behind(const std::string& text, const std::string& mirror_url) {
  auto root = mirror::parse_toml(text).root;
  if (mirror::toml_member(root, "host").is_object()) root["host"].erase(mirror_url);
  return root;
}

}  // namespace

std::vector<HostsChange> plan_apply(const HostsTree& tree, const HostsRequest& request) {
  Names names = chosen_names(tree, request.registries);
  const bool with_default = request.registries.empty() || has_name(names, default_host);
  std::erase(names, default_host);
  const Names hidden = hidden_by_default(tree);
  if (with_default) {
    for (const auto& name : hidden) add_name(names, name);
  }
  if (request.registries.empty() && tree.excluded.contains(default_host))
    add_name(names, "docker.io");
  const bool default_hides = with_default || tree.find(tree.own_root, default_host) != nullptr;
  std::vector<HostsChange> changes;
  for (const auto& name : names)
    changes.push_back(plan_directory(tree, name, request, default_hides && has_name(hidden, name)));
  if (with_default) changes.push_back(plan_default(tree, hidden, request));
  return changes;
}

std::vector<HostsChange> plan_revert(const HostsTree& tree, const Names& registries) {
  Names names = chosen_names(tree, registries);
  const Names hidden = hidden_by_default(tree);
  const bool with_default = std::erase(names, default_host) > 0;
  const bool default_stays = !with_default && tree.find(tree.own_root, default_host) != nullptr;
  std::vector<HostsChange> changes;
  if (with_default) {
    changes.push_back(take_out(tree, default_host));
    for (const auto& name : hidden) {
      if (tree.find(tree.own_root, name) != nullptr) add_name(names, name);
    }
  }
  for (const auto& name : names) {
    auto change = take_out(tree, name);
    if (default_stays && change.action == Action::remove && has_name(hidden, name)) {
      change = copy_only(tree, name);
      change.state = change.action == Action::write ? "reverted" : "unchanged";
      change.message = "its settings stay here while waggle's _default hides the original";
    }
    changes.push_back(std::move(change));
  }
  return changes;
}

std::vector<std::string> stale_directories(const HostsTree& tree) {
  Names stale;
  for (const auto& directory : tree.directories) {
    const auto text = directory.hosts_toml.value_or("");
    const auto url = mirror_in_block(text);
    if (directory.root != tree.own_root || url.empty()) continue;
    for (const auto& change : plan_apply(tree, {{directory.name}, url})) {
      const auto now = current_text(tree, change.name);
      // A registry that was reverted on its own keeps a block without waggle.
      const bool is_opted_out = remove_mirror(now).removed && mirror_in_block(now).empty();
      if (change.action == Action::none || is_opted_out) continue;
      if (now.empty() || mirror_in_block(change.text).empty() ||
          settings_behind(change.text, url) != settings_behind(now, url))
        add_name(stale, change.name);
    }
  }
  return stale;
}

bool needs_refresh(const HostsTree& tree, const std::vector<HostsChange>& changes,
                   bool was_applied) {
  const auto has_block = [&](const HostsChange& change) {
    return remove_mirror(current_text(tree, change.name)).removed;
  };
  const auto needs_block = [&](const HostsChange& change) {
    return change.action == Action::write && (was_applied || !has_block(change));
  };
  return !stale_directories(tree).empty() ||
         (std::ranges::any_of(changes, needs_block) &&
          (was_applied || std::ranges::any_of(changes, has_block)));
}

}  // namespace waggle::cli
