// The other nodes are commanded first, so that they fetch each file as soon as waggled has it.
#include "base/io/parallel_driver.hpp"
#include "base/user_text.hpp"
#include "cli/arguments.hpp"
#include "cli/commands/mount_verbs.hpp"
#include "cli/commands/progress_table.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/publish/copies_driver.hpp"
#include "cli/publish/local_tree_driver.hpp"
#include "cli/publish/publish_verb.hpp"
#include "cli/table.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "naming/publication_name.hpp"
#include "trees/file_error.hpp"
#include "trees/file_hasher_driver.hpp"
#include "trees/file_names.hpp"

#include <fmt/format.h>
#include <sodium.h>

#include <cmath>

namespace waggle::cli {
namespace {

constexpr const char* no_receiver_problem =
    "no live node matches the selector; see `waggle members`";

/// A file that cannot be read gets no digest; the upload then reports it.
mirror::TreeManifest outline_with_digests(const LocalTree& tree) {
  mirror::TreeManifest outline = tree.outline();
  all_in_parallel(outline.entries.size(), [&](std::size_t index) {
    mirror::TreeEntry& entry = outline.entries[index];
    if (entry.size == 0) return true;
    const auto file = tree.open(entry);
    if (file) entry.digest = mirror::sha256_of_file(file->get(), {}).value_or(Digest());
    return true;
  });
  return outline;
}

/// @return the publication; null if waggled needs the files' digests first; nullopt after the user
/// was told why there is none
std::optional<nlohmann::ordered_json> upload_tree(const Options& options, const std::string& target,
                                                  LocalTree& tree, const std::string& outline) {
  Progress progress(options, "publishing");
  progress.set_totals(tree.outline().bytes(), 0);
  tree.rewind();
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
  if (reply && reply->status == 428) return std::make_optional<nlohmann::ordered_json>();
  auto publication = api_object(reply);
  if (!problem.empty()) print_error(problem);
  if (problem.empty() && !publication) print_api_failure(options, reply);
  return publication;
}

mirror::FileResult<LocalTree> scan_with_progress(const Options& options,
                                                 const PublishOptions& publish) {
  const Progress progress(options, "listing " + printable_text(publish.path));
  LinkRules rules{.is_public = publish.is_public};
  if (publish.links == "keep") rules.mode = LinkRules::Mode::keep;
  if (publish.links == "follow") rules.mode = LinkRules::Mode::follow;
  return LocalTree::scan(publish.path, rules, publish.exclude);
}

std::string counted(std::size_t count, const char* noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

/// "('a', 'b', 'c', ...)"
std::string first_paths_text(const std::vector<std::string>& paths) {
  constexpr std::size_t named_max = 3;
  std::string names;
  for (std::size_t i = 0; i < std::min(paths.size(), named_max); ++i)
    names += (i == 0 ? "" : ", ") + mirror::quote_name(paths[i]);
  return "(" + names + (paths.size() > named_max ? ", ...)" : ")");
}

std::string outward_links_text(const std::vector<std::string>& paths) {
  return counted(paths.size(), "link") + " out of the tree " + first_paths_text(paths);
}

/// Tells the user where the version may differ from what they expect. @return the same for --json
nlohmann::ordered_json report_tree(const LocalTree& tree, const std::string& path) {
  using Action = LinkRules::Action;
  const auto followed = tree.links(Action::follow);
  if (!followed.empty())
    print_error("followed " + outward_links_text(followed) +
                " to publish the content; --links keep publishes links as they are");
  std::string warnings;
  const auto warn = [&warnings](const std::string& text) {
    print_error("warning: " + text);
    warnings += (warnings.empty() ? "" : "; ") + text;
  };
  for (const auto& [action, cause] :
       {std::pair(Action::warn_private,
                  "not every user may read the target; --links follow publishes it all the same"),
        std::pair(
            Action::warn_other,
            "the target is no readable file; --links follow also follows links to directories")}) {
    if (const auto kept = tree.links(action); !kept.empty())
      warn(fmt::format("kept {}, which will lead nowhere in a mount: {}", outward_links_text(kept),
                       cause));
  }
  for (const std::string& glob : tree.unused_globs())
    print_error("--exclude " + quote_argument(glob) +
                " matches nothing; a pattern covers the whole path below the top, as '.env' and "
                "'*/.env' do");
  if (!tree.own_output().empty())
    print_error("left out this command's own output " + first_paths_text(tree.own_output()));
  if (!tree.closed().empty())
    warn(fmt::format(
        "--public opens {} that other users cannot read here {}; --exclude leaves such ones out",
        counted(tree.closed().size(), "path"), first_paths_text(tree.closed())));
  if (tree.outline().file_count() == 0)
    warn(mirror::quote_name(path) +
         " has no files, so the newest version will be empty; if its files are behind links, use "
         "--links follow");
  nlohmann::ordered_json report = {{"followed_links", followed.size()}};
  if (!warnings.empty()) report["warning"] = warnings;
  return report;
}

bool selects_a_node(const Options& options, const nlohmann::ordered_json& started) {
  const auto command = fetch(options, "/api/v1/commands/" + started.value("id", ""));
  if (command && command->at("nodes").empty()) print_error(no_receiver_problem);
  return command && !command->at("nodes").empty();
}

void print_published(const nlohmann::ordered_json& publication) {
  const auto number = [&publication](const char* field) {
    return publication.value(field, std::uint64_t{0});
  };
  std::string needs;
  if (publication.contains("transfer_bytes"))
    needs = fmt::format("; a receiver {}needs {}",
                        number("transfer_bytes") < number("bytes") ? "that is up to date " : "",
                        format_bytes(number("transfer_bytes")));
  fmt::print("{}@{}: {} in {}{}\n", publication.value("name", ""),
             short_version(publication.value("version", "")), format_bytes(number("bytes")),
             counted(number("files"), "file"), needs);
}

/// For --ttl and --copies. False after the user was told.
bool keeps_version(const Options& options, const PublishOptions& publish,
                   nlohmann::ordered_json& publication) {
  if (!publication.contains("transfer_bytes") && (publish.ttl_seconds > 0 || publish.copies > 1)) {
    print_error(
        "the version is published, but --ttl and --copies need waggled 0.5.0; upgrade and restart "
        "it");
    return false;
  }
  if (publish.copies == 1) return true;
  const auto holders = pin_copies(
      options, {publication.value("name", ""), publication.value("version", "")}, publish.copies);
  publication["copies"] = holders;
  if (!options.json) fmt::print("pinned on {}\n", format_strings(publication["copies"]));
  return holders.size() >= publish.copies;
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
  auto tree = scan_with_progress(options, publish);
  if (!tree) print_error(tree.error().message);
  if (!tree) return failed();
  release_deleted_links(options);
  const nlohmann::ordered_json report = report_tree(*tree, publish.path);
  const std::string target =
      fmt::format("/api/v1/publications?what={}&public={}&keep={}&ttl_ms={:.0f}&copied={}",
                  mirror::encode_component(name->name), publish.is_public, publish.keep,
                  std::ceil(publish.ttl_seconds * 1000), publish.copies > 1);
  std::optional<nlohmann::ordered_json> started;
  const auto upload =
      [&](std::string query,
          const mirror::TreeManifest& outline) -> std::optional<nlohmann::ordered_json> {
    if (publish.command.all || !publish.command.nodes.empty()) {
      const std::string draft =
          fmt::format("&draft={:08x}{:08x}", randombytes_random(), randombytes_random());
      started = post(options, command_target(Verb::warm, name->name, publish.command) + draft);
      if (!started || !selects_a_node(options, *started)) return std::nullopt;
      query += draft;
    }
    return upload_tree(options, target + query, *tree, outline.encode());
  };
  auto publication = upload("&can_hash=true", tree->outline());
  if (publication && publication->is_null()) publication = upload("", outline_with_digests(*tree));
  if (!publication) return failed();
  print_warning(*publication);
  const std::string warning = publication->value("warning", "");
  publication->update(report);
  if (!warning.empty() && report.contains("warning"))
    (*publication)["warning"] = report.value("warning", "") + "; " + warning;
  if (!options.json) print_published(*publication);
  int code = started ? await_receivers(options, *started, *publication) : exit_ok;
  if (!keeps_version(options, publish, *publication)) code = exit_failed;
  if (options.json) print_json(*publication);
  return code;
}

}  // namespace waggle::cli
