// Reads the argument, and hands it to the function for its kind.
#include "cli/get/get_verb.hpp"

#include "base/text.hpp"
#include "cli/arguments.hpp"
#include "cli/command_line/parser.hpp"
#include "cli/get/get_options.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "naming/publication_name.hpp"
#include "trees/file_error.hpp"

#include <CLI/CLI.hpp>

#include <memory>

namespace waggle::cli {
namespace {

constexpr unsigned get_jobs_max = 64;

int get_usage_error(const std::string& message) {
  print_error(message);
  return exit_usage;
}

int get_exit_code(const mirror::FileResult<void>& result) {
  if (!result) print_error(result.error().message);
  return result ? exit_ok : exit_failed;
}

int run_get_objects(const Options& options, const GetOptions& get, const std::string& shown) {
  const auto objects = mirror::ObjectReference::parse(get.what);
  if (!objects) return get_usage_error(shown + ": " + objects.error().message);
  if (!objects->is_directory() && (!get.filter.include.empty() || !get.filter.exclude.empty()))
    return get_usage_error("--include and --exclude need a prefix, written s3://BUCKET/PREFIX/");
  if (get.output == "-" && (objects->is_directory() || options.json))
    return get_usage_error("-o - prints one object; it takes neither a prefix nor --json");
  return get_exit_code(get_objects(options, get, *objects));
}

int run_get(const Options& options, const GetOptions& get) {
  // The query of a pasted URL may hold a token.
  const std::string shown = quote_argument(get.what.substr(0, get.what.find('?')));
  if (!mirror::ModelReference::is_meant(get.what) && mirror::ObjectReference::has_scheme(get.what))
    return run_get_objects(options, get, shown);
  if (get.output == "-")
    return get_usage_error("-o -: for a repository or a blob, get writes files only; name a path");
  if (mirror::PublicationName::is_meant(get.what)) return get_publication(options, get);
  if (mirror::ModelReference::is_meant(get.what)) {
    const auto model = mirror::ModelReference::parse(get.what);
    if (!model) return get_usage_error(shown + ": " + model.error().message);
    return get_exit_code(get_model(options, get, *model));
  }
  if (const auto digest = parse_digest_argument(get.what)) {
    if (!get.filter.include.empty() || !get.filter.exclude.empty())
      return get_usage_error("--include and --exclude select files of a repository, not of a blob");
    return get_exit_code(get_blob(options, get, *digest));
  }
  return get_usage_error(shown +
                         " is neither a repository nor a digest, an object or a URL\n"
                         "  use hf:OWNER/NAME[@REVISION], sha256:<64 hex digits>, s3://BUCKET/KEY "
                         "or https://HOST/PATH");
}

}  // namespace

void add_get(CLI::App& app, const Options& options, int& code) {
  const auto get = std::make_shared<GetOptions>();
  auto* verb = app.add_subcommand(
      "get", "download a Hugging Face repository, objects, a publication, a URL or a blob");
  verb->add_option("WHAT", get->what,
                   "hf:[datasets/]OWNER/NAME[@REVISION], s3://BUCKET/KEY, s3://BUCKET/PREFIX/, "
                   "waggle://NAME, a "
                   "URL or sha256:...")
      ->required();
  add_path(*verb, "-o,--output", get->output,
           "directory or file to write; - prints an object or URL (default: the Hugging Face cache "
           "for a repository, else the current directory)")
      ->check(empty_value_problem);
  verb->add_option("--include", get->filter.include,
                   "download only the files that match; may be repeated")
      ->allow_extra_args(false)
      ->type_name("GLOB");
  verb->add_option("--exclude", get->filter.exclude, "skip the files that match; may be repeated")
      ->allow_extra_args(false)
      ->type_name("GLOB");
  add_url(*verb, "--endpoint", get->endpoint,
          "waggled's huggingface.bind as a URL; objects.bind for s3://, mirror.bind for a URL or a "
          "blob (default: ask waggled)");
  add_path(*verb, "--data-dir", get->data_dir,
           "waggled's node.data_dir, from which cached files are reflinked or copied");
  verb->add_option("-j,--jobs", get->jobs, "number of files to download at once")
      ->check(CLI::Range(1U, get_jobs_max).description(""))
      ->capture_default_str();
  verb->callback([&options, &code, get] { code = run_get(options, *get); });
}

}  // namespace waggle::cli
