// waggle overlaybd apply, show, revert. What the file was like stands beside it until revert.
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/overlaybd_json.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/verb.hpp"
#include "http/url.hpp"

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;
constexpr const char* restart_hint =
    "restart overlaybd-snapshotter and overlaybd-tcmu to apply the change (running containers' "
    "reads wait meanwhile)";
constexpr const char* outage_warning =
    "warning: p2pConfig turns overlaybd's own cache off, and cached layers still need the "
    "registry\n  If a container starts while waggled is down, all containers bypass waggle until a "
    "later start\n  See \"Outages and restarts\" in docs/guide/overlaybd.md";

/// Adds /blobs to an address that has no path.
std::string blobs_address(const std::string& address) {
  const auto url = mirror::Url::parse(address);
  return url && url->target == "/" ? address + "/blobs" : address;
}

fs::path original_of(const std::string& file) { return file + ".before-waggle"; }

int fail(const std::string& file, const std::string& why) {
  print_error(fmt::format("{}: {}", file, why));
  return exit_failed;
}

int report_edit(const Options& options, const std::string& file, const char* state,
                const std::string& address) {
  if (options.json) {
    const nlohmann::ordered_json line = {{"file", file}, {"state", state}, {"address", address}};
    print_json(line);
    return exit_ok;
  }
  fmt::print("{}  {}{}\n", state, file, address.empty() ? "" : ": " + address);
  return exit_ok;
}

/// The bytes of a valid file; nullopt after telling the user.
std::optional<std::string> read_config(const std::string& file) {
  std::error_code error;
  if (!fs::exists(file, error)) {
    print_error(fmt::format(
        "{} does not exist\n  Install overlaybd first, or name its file with --file", file));
    return std::nullopt;
  }
  auto content = read_text_file(file);
  if (content.problem.empty()) (void)p2p_address(content.bytes, content.problem);
  if (content.problem.empty()) return std::move(content.bytes);
  fail(file, content.problem);
  return std::nullopt;
}

}  // namespace

int run_overlaybd_apply(const Options& options, const OverlaybdOptions& overlaybd) {
  const std::string& file = overlaybd.file;
  const std::string address = blobs_address(overlaybd.address);
  if (!address.ends_with("/blobs")) {
    print_error("--address must end in /blobs, as in " + OverlaybdOptions().address);
    return exit_usage;
  }
  const auto config = read_config(file);
  if (!config) return exit_failed;
  const std::string& before = *config;
  const auto edit = set_p2p_address(before, address);
  if (!edit.problem.empty()) return fail(file, edit.problem);
  if (has_client_certificate(before))
    print_error(fmt::format("warning: {}: {}", file, client_certificate_warning));
  if (edit.text == before) return report_edit(options, file, "unchanged", address);
  std::error_code error;
  if (!fs::exists(original_of(file), error)) {
    const auto mode =
        static_cast<unsigned>(fs::status(file, error).permissions()) & public_file_mode;
    if (const auto kept = replace_text(original_of(file), before, mode); !kept)
      return fail(original_of(file).string(), kept.error().message());
  }
  if (const auto written = replace_text(file, edit.text); !written)
    return fail(file, written.error().message());
  if (!options.json) fmt::print(stderr, "{}\n", restart_hint);
  print_error(outage_warning);
  return report_edit(options, file, "applied", address);
}

int run_overlaybd_show(const Options& options, const OverlaybdOptions& overlaybd) {
  const auto config = read_config(overlaybd.file);
  if (!config) return exit_failed;
  std::string problem;
  const std::string address = p2p_address(*config, problem);
  const char* state = "off";
  if (!address.empty())
    state = address == blobs_address(overlaybd.address) ? "waggle" : "another helper";
  return report_edit(options, overlaybd.file, state, address);
}

int run_overlaybd_revert(const Options& options, const OverlaybdOptions& overlaybd) {
  const std::string& file = overlaybd.file;
  const fs::path kept = original_of(file);
  std::error_code error;
  if (!fs::exists(kept, error)) return report_edit(options, file, "unchanged", "");
  const auto now = read_config(file);
  const auto original = now ? read_config(kept) : std::nullopt;
  if (!now || !original) return exit_failed;
  const auto restored = restore_p2p(*now, *original);
  if (!restored.problem.empty()) return fail(file, restored.problem);
  if (const auto written = replace_text(file, restored.text); !written)
    return fail(file, written.error().message());
  fs::remove(kept, error);
  if (!options.json) fmt::print(stderr, "{}\n", restart_hint);
  return report_edit(options, file, "reverted", "");
}

}  // namespace waggle::cli
