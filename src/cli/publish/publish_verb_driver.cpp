// The other nodes are commanded first, so that they fetch each file as soon as waggled has it.
#include "cli/publish/publish_verb.hpp"

#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/publish/local_tree_driver.hpp"
#include "cli/table.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "mirror/publications/publication_name.hpp"

#include <fmt/format.h>
#include <sodium.h>

namespace waggle::cli {
namespace {

constexpr const char* no_receiver_problem =
    "no live node matches the selector; see `waggle members`";

/// @return the publication; nullopt after the user was told why there is none
std::optional<nlohmann::ordered_json> upload_tree(const Options& options, const std::string& target,
                                                  LocalTree& tree) {
  Progress progress(options, "publishing");
  progress.set_totals(tree.outline().bytes(), 0);
  const std::string outline = tree.outline().encode();
  Bytes length;
  append_le<std::uint64_t>(length, outline.size());
  MirrorBody body{{length, as_bytes(outline)}};
  body.produced_bytes = tree.outline().bytes() + 1;
  std::string problem;
  body.produce = [&] {
    const auto bytes = tree.read();
    if (bytes) progress.add_fetched(bytes->size());
    if (bytes && !bytes->empty()) return *bytes;
    const auto checked = bytes ? tree.check_unchanged() : bytes.error();
    if (!checked) problem = checked.error().message;
    return as_bytes(std::string_view(checked ? "\n" : ""));
  };
  const auto reply = upload_to_api(options.api, target, std::move(body));
  auto publication = api_object(reply);
  if (!problem.empty()) print_error(problem);
  if (problem.empty() && !publication) print_api_failure(options, reply);
  return publication;
}

mirror::ModelResult<LocalTree> scan_with_progress(const Options& options, const std::string& path) {
  const Progress progress(options, "listing " + printable_text(path));
  return LocalTree::scan(path);
}

bool selects_a_node(const Options& options, const nlohmann::ordered_json& started) {
  const auto command = fetch(options, "/api/v1/commands/" + started.value("id", ""));
  if (command && command->at("nodes").empty()) print_error(no_receiver_problem);
  return command && !command->at("nodes").empty();
}

int await_receivers(const Options& options, const nlohmann::ordered_json& started,
                    nlohmann::ordered_json& publication) {
  const auto reply = await_nodes(options, started);
  if (!reply) return exit_failed;
  const auto& nodes = publication["nodes"] = reply->at("nodes");
  if (nodes.empty()) print_error(no_receiver_problem);
  if (!options.json && !nodes.empty()) fmt::print("{}", format_outcome(nodes));
  return reply->at("succeeded").get<bool>() ? exit_ok : exit_failed;
}

}  // namespace

int run_publish(const Options& options, const PublishOptions& publish) {
  const auto name = mirror::PublicationName::parse(publish.command.what);
  if (!name || !name->version.empty()) {
    print_error(
        quote_argument(publish.command.what) + ": " +
        (name ? "the version follows from the content; leave it out" : name.error().message));
    return exit_usage;
  }
  const auto failed = [&] {
    if (options.json) print_json({{"name", name->name}, {"state", "failed"}});
    return exit_failed;
  };
  auto tree = scan_with_progress(options, publish.path);
  if (!tree) print_error(tree.error().message);
  if (!tree) return failed();
  std::string target =
      fmt::format("/api/v1/publications?what={}&public={}&keep={}",
                  mirror::encode_component(name->name), publish.is_public, publish.keep);
  std::optional<nlohmann::ordered_json> started;
  if (publish.command.all || !publish.command.nodes.empty()) {
    const std::string draft =
        fmt::format("&draft={:08x}{:08x}", randombytes_random(), randombytes_random());
    started = post(options, command_target("warm", name->name, publish.command) + draft);
    if (!started || !selects_a_node(options, *started)) return failed();
    target += draft;
  }
  auto publication = upload_tree(options, target, *tree);
  if (!publication) return failed();
  if (!options.json) {
    fmt::print("{}@{}: {} in {} files\n", name->name,
               short_version(publication->value("version", "")),
               format_bytes(tree->outline().bytes()), tree->outline().file_count());
  }
  const int code = started ? await_receivers(options, *started, *publication) : exit_ok;
  if (options.json) print_json(*publication);
  return code;
}

}  // namespace waggle::cli
