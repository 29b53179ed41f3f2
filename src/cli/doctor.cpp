// waggle doctor: what is wrong with this node, and what to do about it.
#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/doctor_driver.hpp"
#include "cli/http_client_driver.hpp"
#include "cli/runtimes/containerd_config.hpp"
#include "cli/terminal/progress_driver.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "cli/terminal/terminal_text.hpp"
#include "cli/verb.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace waggle::cli {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::chrono::seconds daemon_status_timeout{4};
constexpr std::chrono::seconds daemon_report_timeout{9};  ///< the daemon's probes end after 6 s

std::vector<std::string> strings_in(const Json& document, const char* key) {
  std::vector<std::string> found;
  if (!document.contains(key) || !document[key].is_array()) return found;
  for (const auto& item : document[key]) {
    if (item.is_string()) found.push_back(item.get<std::string>());
  }
  return found;
}

/// GET as JSON, or nullopt after noting why as the daemon's finding.
std::optional<Json> ask_daemon(const Options& options, const std::string& path,
                               std::chrono::seconds limit, std::vector<Finding>& findings) {
  const auto reply = get_within(options.api, path, limit);
  if (!reply) {
    findings.push_back(
        {"fail", "daemon",
         fmt::format("waggled does not answer at {}: {}", options.api, reply.error().message()),
         "run `systemctl start waggled` and read `journalctl -u waggled`; if it "
         "listens elsewhere, give its socket or ops address with --api"});
    return std::nullopt;
  }
  auto document = parse_ordered_json(reply->body);
  if (reply->status != 200 || !document.is_object()) {
    findings.push_back(
        {"fail", "daemon",
         fmt::format("{} answers HTTP {} to GET {}", options.api, reply->status, path),
         "give --api the Unix socket or a loopback ops address of a waggled of this "
         "version"});
    return std::nullopt;
  }
  return document;
}

std::vector<Finding> see_node(const Options& options, const DoctorOptions& doctor) {
  const Progress progress(options, "checking this node, its peers and its upstreams");
  std::vector<Finding> findings;
  const auto status = ask_daemon(options, "/api/v1/status", daemon_status_timeout, findings);
  if (!status) {
    check_configuration(doctor, findings);
    check_registries(doctor.registries_config, false, findings);
    return findings;
  }
  const auto report = ask_daemon(options, "/api/v1/doctor", daemon_report_timeout, findings);
  if (!report) return findings;
  findings.push_back(
      {"ok", "daemon",
       fmt::format("waggled {} has been running for {}", status->value("version", ""),
                   format_seconds(status->value("uptime_seconds", 0.0))),
       ""});
  if (report->contains("findings")) {
    for (const auto& item : (*report)["findings"]) {
      findings.push_back({item.value("level", "fail"), item.value("check", ""),
                          item.value("what", ""), item.value("to_do", "")});
    }
  }
  check_listeners(strings_in(*report, "listeners"), findings);
  check_containerd(doctor, strings_in(*report, "mirrors"), findings);
  check_registries(doctor.registries_config, true, findings);
  check_docker(doctor.docker_config, strings_in(*report, "mirrors"), findings);
  check_overlaybd(doctor.overlaybd_config, strings_in(*report, "mirrors"), findings);
  check_proxy_variables(findings);
  check_tainted(status->value("tainted", Json()), containerd_root(doctor), findings);
  return findings;
}

}  // namespace

int run_doctor(const Options& options, const DoctorOptions& doctor) {
  const auto findings = see_node(options, doctor);
  const auto count = [&](const char* level) {
    return std::count_if(findings.begin(), findings.end(),
                         [&](const Finding& finding) { return finding.level == level; });
  };
  const bool ok = count("fail") == 0;
  if (options.json) {
    Json list = Json::array();
    for (const auto& finding : findings) {
      list.push_back({{"check", finding.check},
                      {"level", finding.level},
                      {"what", finding.what},
                      {"to_do", finding.to_do}});
    }
    print_json(Json{{"ok", ok}, {"findings", list}});
    return ok ? exit_ok : exit_failed;
  }
  for (const auto& finding : findings) {
    fmt::print("{:<4}  {:<11}  {}\n", finding.level, finding.check, printable_lines(finding.what));
    if (finding.level != "ok") fmt::print("{:<19}-> {}\n", "", printable_lines(finding.to_do));
  }
  fmt::print("{} ok, {} warning{}, {} failed\n", count("ok"), count("warn"),
             count("warn") == 1 ? "" : "s", count("fail"));
  return ok ? exit_ok : exit_failed;
}

}  // namespace waggle::cli
