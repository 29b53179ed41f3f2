// Reads the argument, and hands it to the function for its kind.
#include "cli/get/get_verb.hpp"

#include "cli/arguments.hpp"
#include "cli/get/get_options.hpp"

#include <fmt/format.h>
#include <CLI/CLI.hpp>

#include <memory>

namespace waggle::cli {
namespace {

constexpr unsigned get_jobs_max = 64;

int get_usage_error(const std::string& message) {
  fmt::print(stderr, "waggle: {}\n", message);
  return exit_usage;
}

int get_exit_code(const mirror::ModelResult<void>& result) {
  if (!result) fmt::print(stderr, "waggle: {}\n", result.error().message);
  return result ? exit_ok : exit_failed;
}

int run_get(const Options& options, const GetOptions& get) {
  // The query of a pasted URL may hold a token.
  const std::string shown = quote_argument(get.what.substr(0, get.what.find('?')));
  if (get.output == "-") return get_usage_error("-o -: get writes files only; name a path");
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
                         " is neither a repository nor a digest\n"
                         "  use hf:OWNER/NAME[@REVISION] or sha256:<64 hex digits>");
}

std::string plain_http_url(const std::string& typed) {
  const auto url = parse_listener_url(typed);
  if (url && url->starts_with("http://")) return *url;
  throw CLI::ValidationError(quote_argument(typed) +
                             " is not a URL such as http://127.0.0.1:30002");
}

}  // namespace

void add_get(CLI::App& app, const Options& options, int& code) {
  const auto get = std::make_shared<GetOptions>();
  const auto not_empty = [](const std::string& text) { return text.empty() ? "is empty" : ""; };
  auto* verb = app.add_subcommand("get", "download a Hugging Face repository or a blob");
  verb->add_option("WHAT", get->what, "hf:[datasets/]OWNER/NAME[@REVISION] or sha256:...")
      ->required();
  verb->add_option("-o,--output", get->output,
                   "directory, or file for a blob (default: the Hugging Face cache)")
      ->check(not_empty);
  verb->add_option("--include", get->filter.include, "only files that match; may be repeated")
      ->allow_extra_args(false)
      ->type_name("GLOB");
  verb->add_option("--exclude", get->filter.exclude, "no files that match; may be repeated")
      ->allow_extra_args(false)
      ->type_name("GLOB");
  verb->add_option("--endpoint", get->endpoint,
                   "waggled's huggingface.bind as a URL, or its mirror.bind for a blob")
      ->transform(plain_http_url)
      ->type_name("URL");
  verb->add_option("--data-dir", get->data_dir, "waggled's node.data_dir, to reflink or copy from");
  verb->add_option("-j,--jobs", get->jobs, "files at once")
      ->check(CLI::Range(1U, get_jobs_max).description(""))
      ->capture_default_str();
  verb->callback([&options, &code, get] { code = run_get(options, *get); });
}

}  // namespace waggle::cli
