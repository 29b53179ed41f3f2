// waggle overlaybd apply, show, revert. What the file was like stands beside it until revert.
#include "cli/runtimes/files_driver.hpp"
#include "cli/runtimes/overlaybd_json.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

namespace waggle::cli {
namespace {

namespace fs = std::filesystem;
constexpr const char* restart_hint =
    "restart overlaybd-snapshotter and overlaybd-tcmu to make it so (running streams wait "
    "meanwhile)";

fs::path original_of(const std::string& file) { return file + ".before-waggle"; }

int fail(const std::string& file, const std::string& why) {
  fmt::print(stderr, "waggle: {}: {}\n", file, why);
  return exit_failed;
}

int report_edit(const Options& options, const std::string& file, const char* state,
                const std::string& address) {
  if (options.json) {
    const nlohmann::ordered_json line = {{"file", file}, {"state", state}, {"address", address}};
    fmt::print("{}\n", line.dump(2));
    return exit_ok;
  }
  fmt::print("{}  {}{}\n", state, file, address.empty() ? "" : ": " + address);
  return exit_ok;
}

/// False after telling the user.
bool is_there(const std::string& file) {
  std::error_code error;
  if (fs::exists(file, error)) return true;
  fmt::print(stderr,
             "waggle: {} does not exist\n  Install overlaybd first, or name its file with --file\n",
             file);
  return false;
}

}  // namespace

int run_overlaybd_apply(const Options& options, const OverlaybdOptions& overlaybd) {
  const std::string& file = overlaybd.file;
  if (!is_there(file)) return exit_failed;
  const std::string before = read_text(file);
  const auto edit = set_p2p_address(before, overlaybd.address);
  if (!edit.problem.empty()) return fail(file, edit.problem);
  if (edit.text == before) return report_edit(options, file, "unchanged", overlaybd.address);
  std::error_code error;
  if (!fs::exists(original_of(file), error)) {
    if (const auto kept = replace_text(original_of(file), before); !kept)
      return fail(original_of(file).string(), kept.error().message());
  }
  if (const auto written = replace_text(file, edit.text); !written)
    return fail(file, written.error().message());
  if (!options.json) fmt::print(stderr, "{}\n", restart_hint);
  return report_edit(options, file, "applied", overlaybd.address);
}

int run_overlaybd_show(const Options& options, const OverlaybdOptions& overlaybd) {
  if (!is_there(overlaybd.file)) return exit_failed;
  std::string problem;
  const std::string address = p2p_address(read_text(overlaybd.file), problem);
  if (!problem.empty()) return fail(overlaybd.file, problem);
  const char* state = "off";
  if (!address.empty()) state = address == overlaybd.address ? "waggle" : "another helper";
  return report_edit(options, overlaybd.file, state, address);
}

int run_overlaybd_revert(const Options& options, const OverlaybdOptions& overlaybd) {
  const std::string& file = overlaybd.file;
  const fs::path kept = original_of(file);
  std::error_code error;
  if (!fs::exists(kept, error)) return report_edit(options, file, "unchanged", "");
  if (!is_there(file)) return exit_failed;
  const std::string original = read_text(kept);
  const std::string now = read_text(file);
  const auto restored = restore_p2p(now, original);
  if (!restored.problem.empty()) return fail(file, restored.problem);
  if (const auto written = replace_text(file, restored.text); !written)
    return fail(file, written.error().message());
  fs::remove(kept, error);
  if (!options.json) fmt::print(stderr, "{}\n", restart_hint);
  return report_edit(options, file, "reverted", "");
}

}  // namespace waggle::cli
