// A row for each job that runs, or whose result waits for its caller.
#include "cli/commands/job_verbs.hpp"

#include "base/text.hpp"
#include "base/user_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_driver.hpp"
#include "http/url.hpp"

#include <fmt/format.h>

namespace waggle::cli {

std::string job_target(const std::string& id) {
  return "/api/v1/jobs?id=" + mirror::encode_component(mirror::trim_pasted(id));
}

int run_jobs(const Options& options) {
  return show_reply(
      options, fetch(options, "/api/v1/jobs"), [](const nlohmann::ordered_json& reply) {
        std::vector<std::vector<std::string>> rows{
            {"ID", "VERB", "NAME", "STATE", "SIZE", "DIRECTORY"}};
        const bool has_users = std::ranges::any_of(
            reply.at("jobs"), [](const auto& job) { return job.contains("user"); });
        if (has_users) rows.back().emplace_back("USER");
        for (const auto& job : reply.at("jobs")) {
          const auto bytes = [&job](const char* field) {
            return format_bytes(job.value(field, std::uint64_t{0}));
          };
          std::string state = job.value("state", "");
          if (state == "fetching" && job.value("verb", "") == "publish") state = "publishing";
          rows.push_back({job.value("id", ""), job.value("verb", ""), job.value("name", ""), state,
                          bytes("have_bytes") + " of " + bytes("size"),
                          job.value("directory", "")});
          if (has_users) rows.back().push_back(user_in(job, "user"));
        }
        fmt::print("{}", format_table(rows));
      });
}

int run_jobs_cancel(const Options& options, const std::string& id) {
  const auto answer = remove(options, job_target(id));
  if (!answer && options.json) print_json({{"id", id}, {"canceled", false}});
  return show_reply(options, answer, [](const nlohmann::ordered_json& reply) {
    fmt::print("job {} canceled\n", reply.value("id", ""));
  });
}

}  // namespace waggle::cli
