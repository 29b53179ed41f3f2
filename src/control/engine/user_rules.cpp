// Options are allowed one by one, so a new one is closed to users until it is listed here.
#include "control/engine/user_rules.hpp"

#include "base/user_text.hpp"
#include "config/config.hpp"
#include "control/snapshots/publication.hpp"

namespace waggle::node {

std::string user_problem(const ops::NodeCommand& command, const Config& config) {
  if (!command.caller.is_user) return {};
  if (command.caller.uid == ops::LocalCaller::unknown)
    return std::string(ops::LocalCaller::unknown_problem);
  const Verb verb = command.verb;
  const bool removes = verb == Verb::rm || verb == Verb::unpin;
  if ((!command.nodes.empty() && !removes && !command.is_copy) || !command.draft.empty())
    return "only an operator can command other nodes; run the command on each node, as with srun, "
           "or publish with --copies";
  if (removes && !mirror::PublicationName::is_meant(command.what))
    return "users can " + verb_name(verb) + " only their own publications";
  if (!removes && verb != Verb::warm && verb != Verb::mount && verb != Verb::publish &&
      verb != Verb::get)
    return "only an operator can " + verb_name(verb);
  ops::NodeCommand allowed{.verb = verb,
                           .what = command.what,
                           .pin = verb == Verb::publish || command.is_copy,
                           .include = command.include,
                           .exclude = command.exclude,
                           .nodes = command.nodes,
                           .mount = verb == Verb::mount ? command.mount : "",
                           .layout = command.layout,
                           .replace = command.replace,
                           .offline = command.offline,
                           .with = command.with,
                           .site = command.site,
                           .is_copy = command.is_copy,
                           .caller = command.caller};
  if (allowed != command)
    return "only an operator can use --pin, --to, --from and --mount; use `waggle mount` or "
           "`waggle get`";
  if (command.offline && needs_own_credentials(command, config) &&
      !mirror::names_model(command.what))
    return "only an operator can use --offline here, because the origin must approve each user";
  return {};
}

bool needs_own_credentials(const ops::NodeCommand& command, const Config& config) {
  if (!command.caller.is_user) return command.as_caller;
  const mirror::ContentName name = mirror::read_content_name(command.what);
  if (std::holds_alternative<mirror::PublicationName>(name)) return false;
  if (std::holds_alternative<mirror::ModelReference>(name)) return true;
  const auto* objects = std::get_if<mirror::ObjectReference>(&name);
  if (objects != nullptr && !objects->is_url())
    return config.objects.access != "open" || !config.objects.access_keys_file.empty() ||
           config.objects.bind.empty();
  return config.mirror.access != "open" || config.mirror.bind.empty();
}

void UserUsage::add(const Snapshot& snapshot) {
  for (const auto* entries : {&snapshot.files, &snapshot.parts}) {
    for (const SnapshotEntry& entry : *entries) {
      if (entry.size > 0 && counted_.insert(entry.digest).second)
        bytes_ += TreeSpace::of_file(entry.size);
    }
  }
}

void UserUsage::add_pinned(const Snapshot& snapshot) {
  const auto publication = Publication::of(snapshot);
  if (publication && publication->owner == uid_) add(snapshot);
}

void UserUsage::add_tree(const Snapshot& snapshot) {
  const TreeSpace space = tree_space_of(snapshot);
  bytes_ += space.own;
  if (space.shared > 0 && copied_.insert(snapshot.files.front().digest).second)
    bytes_ += space.shared;
}

void UserUsage::add_volumes(const VolumeTable& volumes, const std::string& replaced) {
  for (const auto& [id, volume] : volumes.all()) {
    if (volume.record.user != uid_ || (volume.is_shown && volume.record.directory == replaced))
      continue;
    ++volume_count_;
    bytes_ += volume.unplanned_bytes;
    for (const SnapshotPtr& snapshot : volume.snapshots) {
      add(*snapshot);
      add_tree(*snapshot);
    }
  }
}

void UserUsage::add_jobs(const JobTable& jobs, JobId own) {
  const std::string& subject = jobs.all().at(own).command.what;
  for (const auto& [id, job] : jobs.all()) {
    // Jobs of one name share a download.
    if (job.command.caller.user() == uid_ && job.command.what != subject && job.need &&
        !job.progress->has_ended())
      bytes_ += job.need->bytes;
  }
}

std::string UserUsage::problem(std::uint64_t more_bytes, std::uint64_t bytes_max) const {
  if (volume_count_ > user_volumes_max)
    return "a user has the limit of 256 mounts on a node; see `waggle mount`";
  if (bytes_ + more_bytes <= bytes_max) return {};
  return "your mounts and publications on this node would take " +
         format_bytes(bytes_ + more_bytes - bytes_max) +
         " more than your quota (cache.max_user_bytes) of " + format_bytes(bytes_max) +
         "; use `waggle umount` or `waggle rm`";
}

std::string UserUsage::common_problem(std::uint64_t more_bytes, std::uint64_t user_bytes_max,
                                      std::uint64_t cache_bytes) const {
  const std::uint64_t bytes_max = std::max(user_bytes_max, cache_bytes / 4 * 3);
  if (bytes_ + more_bytes <= bytes_max) return {};
  return "the publications of all users may pin " + format_bytes(bytes_max) +
         " on this node, and have " + format_bytes(bytes_) +
         "; ask an operator to `waggle unpin` some, and publish with --ttl";
}

}  // namespace waggle::node
