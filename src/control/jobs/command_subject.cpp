// The same checks run on the node that sends a command and on each node that receives it.
#include "control/jobs/command_subject.hpp"

#include "base/text.hpp"
#include "config/config_value.hpp"

#include <algorithm>

namespace waggle::node {
namespace {

CommandSubject object_subject_of(const ops::NodeCommand& command) {
  if (command.verb == "rm")
    return std::string("rm does not delete objects; use unpin, or delete them with an S3 client");
  const auto objects = mirror::ObjectReference::parse(command.what);
  if (!objects) return objects.error().message;
  // A pin's name is one line of a file.
  if (std::ranges::any_of(command.what, [](unsigned char letter) { return letter < ' '; }))
    return std::string("the prefix has a control character; give the part before it");
  if (objects->is_url() && (!command.include.empty() || !command.exclude.empty()))
    return std::string("--include and --exclude do not apply to a URL");
  if (objects->is_url() && !command.to.empty() && objects->file_name().empty())
    return std::string("--to needs a URL that ends in a file's name");
  return *objects;
}

std::string pause_problem(const ops::NodeCommand& command) {
  ops::NodeCommand plain{command.verb, ""};
  plain.nodes = command.nodes;
  if (command.verb == "pause") plain.duration = command.duration;
  if (plain != command) {
    return command.verb == "pause" ? "pause takes no parameters but 'for' and 'nodes'"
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

CommandSubject subject_of(const ops::NodeCommand& command) {
  if (const auto digest = Digest::parse(command.what); digest && command.verb != "warm")
    return *digest;
  if (mirror::ObjectReference::is_meant(command.what)) return object_subject_of(command);
  std::string problem;
  const auto image = mirror::ImageName::parse(command.what, &problem);
  if (mirror::iequals(command.what.substr(0, 3), "hf:")) {
    const auto model = mirror::ModelReference::parse(command.what);
    if (model && (!image || model->path.empty())) return *model;
    if (!image) return model.error().message;  // else a registry named hf, with a port
  }
  if (command.verb == "rm") return std::string("rm takes a digest or hf:REPO[@REV]");
  if (!image) return "not an image name: " + problem;
  return *image;
}

std::string command_problem(const ops::NodeCommand& command) {
  if (command.verb == "pause" || command.verb == "resume") return pause_problem(command);
  if (command.verb != "warm" && command.verb != "unpin" && command.verb != "rm")
    return "this version of waggled does not know the command '" + command.verb + "'";
  if (!command.duration.empty() || command.size > 0)
    return "the parameters 'for' and 'size' do not apply to " + command.verb;
  const CommandSubject subject = subject_of(command);
  if (const auto* problem = std::get_if<std::string>(&subject)) return *problem;
  const bool is_about_files =
      !command.to.empty() || !command.include.empty() || !command.exclude.empty();
  if (command.verb != "warm" && (is_about_files || command.pin))
    return "--pin, --to, --include and --exclude are options of warm";
  if (is_about_files && std::holds_alternative<mirror::ImageName>(subject))
    return "--to, --include and --exclude need a model, written hf:REPO[@REV], or objects";
  if (!command.to.empty() && !command.to.starts_with('/')) return "--to needs an absolute path";
  return {};
}

std::optional<Duration> pause_duration(const ops::NodeCommand& command) {
  if (command.duration.empty()) return std::nullopt;
  return *parse_duration(command.duration);
}

}  // namespace waggle::node
