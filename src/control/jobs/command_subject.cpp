// The same checks run on the node that sends a command and on each node that receives it.
#include "control/jobs/command_subject.hpp"

#include "base/text.hpp"
#include "config/config_value.hpp"
#include "control/snapshots/volume_table.hpp"
#include "trees/file_names.hpp"

#include <algorithm>
#include <set>

namespace waggle::node {
namespace {

std::string objects_problem(const ops::NodeCommand& command,
                            const mirror::ObjectReference& objects) {
  if (objects.is_url() && (!command.include.empty() || !command.exclude.empty()))
    return "--include and --exclude do not apply to a URL";
  if (objects.is_url() && (!command.to.empty() || !command.mount.empty()) &&
      objects.file_name().empty())
    return "a directory needs a URL that ends in a file's name";
  return {};
}

std::string umount_problem(const ops::NodeCommand& command) {
  ops::NodeCommand plain{command.verb, command.what};
  plain.nodes = command.nodes;
  plain.caller = command.caller;
  if (plain != command) return "umount takes no parameters but 'what' and 'nodes'";
  return command.what.starts_with('/') ? "" : "umount needs an absolute path";
}

std::string with_problem(const ops::NodeCommand& command, const CommandSubject& subject) {
  constexpr std::size_t repositories_max = 64;
  if (command.with.empty()) return {};
  if (command.layout != "hf-cache") return "--with needs --layout hf-cache";
  if (command.with.size() > repositories_max) return "--with takes at most 64 repositories";
  if (!command.to.empty()) return "--with and --to exclude each other";
  std::set folders{std::get<mirror::ModelReference>(subject).cache_folder()};
  for (const std::string& typed : command.with) {
    const mirror::ContentName name = mirror::read_content_name(typed);
    const auto* model = std::get_if<mirror::ModelReference>(&name);
    if (model == nullptr) return "--with needs repositories of the Hub, written hf:REPO[@REV]";
    if (!folders.insert(model->cache_folder()).second)
      return mirror::quote_name(model->repository) +
             " is named twice; a mount has one version of it";
  }
  return {};
}

std::string mount_problem(const ops::NodeCommand& command, const CommandSubject& subject) {
  if (command.verb == Verb::mount && (command.mount.empty() || !command.nodes.empty()))
    return "mount needs a directory and no selector; for other nodes, use warm --mount";
  if (!command.site.empty() &&
      (command.verb != Verb::mount || command.site.size() > Volume::site_bytes_max))
    return "the parameter 'site' applies to mount only, and has at most 64 bytes";
  if (command.as_caller && command.verb != Verb::mount)
    return "the parameter 'as_caller' applies to mount only";
  if (command.mount.empty() && (command.replace || command.offline || !command.with.empty()))
    return "--replace, --offline and --with need --mount";
  if (command.offline && command.as_caller &&
      !std::holds_alternative<mirror::PublicationName>(subject) &&
      !std::holds_alternative<mirror::ModelReference>(subject))
    return "offline needs a repository of the Hub, because other origins must approve each caller";
  if (command.offline && !command.to.empty()) return "--offline and --to exclude each other";
  if (command.mount.empty()) return command.layout.empty() ? "" : "--layout needs --mount";
  if (!command.mount.starts_with('/')) return "--mount needs an absolute path";
  if (!command.layout.empty() && command.layout != "files" && command.layout != "hf-cache")
    return "the layout must be files or hf-cache";
  if (command.layout == "hf-cache" && !std::holds_alternative<mirror::ModelReference>(subject))
    return "the layout hf-cache needs a repository of the Hub, written hf:REPO[@REV]";
  return with_problem(command, subject);
}

std::string publication_problem(const ops::NodeCommand& command, const CommandSubject& subject) {
  const bool is_publication = std::holds_alternative<mirror::PublicationName>(subject);
  if (!command.draft.empty() && (!is_publication || !command.mount.empty() || !command.to.empty()))
    return "the parameter 'draft' applies only to a plain warm of a publication";
  if (command.is_copy && (!is_publication || command.verb != Verb::warm || !command.pin ||
                          !command.include.empty() || !command.exclude.empty()))
    return "the parameter 'copy' applies only to a pin of a whole publication";
  return mount_problem(command, subject);
}

std::string pause_problem(const ops::NodeCommand& command) {
  ops::NodeCommand plain{command.verb, ""};
  plain.nodes = command.nodes;
  plain.caller = command.caller;
  if (command.verb == Verb::pause) plain.duration = command.duration;
  if (plain != command) {
    return command.verb == Verb::pause ? "pause takes no parameters but 'for' and 'nodes'"
                                       : "resume takes no duration, and no parameter but 'nodes'";
  }
  if (command.duration.empty()) return {};
  const auto duration = parse_duration(command.duration);
  if (!duration) return "--for " + duration.error().reason;
  if (*duration <= Duration::zero())
    return "--for must be more than 0; leave it out to pause until `waggle resume`";
  return {};
}

}  // namespace

CommandSubject subject_of(const std::string& name) {
  CommandSubject subject = mirror::read_content_name(name);
  // A pin's name is one line of a file.
  if (std::holds_alternative<mirror::ObjectReference>(subject) &&
      std::ranges::any_of(name, [](unsigned char letter) { return letter < ' '; }))
    return std::string("the prefix has a control character; give the part before it");
  return subject;
}

CommandSubject subject_of(const ops::NodeCommand& command) {
  CommandSubject subject = subject_of(command.what);
  if (std::holds_alternative<Digest>(subject) &&
      (command.verb == Verb::warm || command.verb == Verb::mount))
    return std::string("not an image name: write REGISTRY/REPOSITORY@ before the digest");
  const auto* objects = std::get_if<mirror::ObjectReference>(&subject);
  std::string problem = objects != nullptr ? objects_problem(command, *objects) : "";
  if (!problem.empty()) return problem;
  return subject;
}

std::string command_problem(const ops::NodeCommand& command) {
  if (command.verb == Verb::pause || command.verb == Verb::resume) return pause_problem(command);
  if (command.verb == Verb::umount) return umount_problem(command);
  const bool fetches = command.verb == Verb::warm || command.verb == Verb::mount;
  if (!fetches && command.verb != Verb::unpin && command.verb != Verb::rm)
    return "this version of waggled does not know the command '" + verb_name(command.verb) + "'";
  if (!command.duration.empty() || command.size > 0)
    return "the parameters 'for' and 'size' do not apply to " + verb_name(command.verb);
  const CommandSubject subject = subject_of(command);
  if (const auto* problem = std::get_if<std::string>(&subject)) return *problem;
  const bool selects = !command.include.empty() || !command.exclude.empty();
  if (!fetches && (selects || command.pin || !command.to.empty() || !command.mount.empty()))
    return "--pin, --to, --mount, --include and --exclude are options of warm";
  if (std::holds_alternative<mirror::ImageName>(subject) &&
      (!command.to.empty() || (selects && command.mount.empty())))
    return "--to, --include and --exclude need a model, written hf:REPO[@REV], or objects";
  if (!command.to.empty() && !command.to.starts_with('/')) return "--to needs an absolute path";
  if (!command.from.empty() && (command.verb != Verb::warm || !command.from.starts_with('/') ||
                                !std::holds_alternative<mirror::ModelReference>(subject)))
    return "--from needs an absolute path, and a model to warm, written hf:REPO[@REV]";
  return publication_problem(command, subject);
}

std::optional<Duration> pause_duration(const ops::NodeCommand& command) {
  if (command.duration.empty()) return std::nullopt;
  return *parse_duration(command.duration);
}

}  // namespace waggle::node
