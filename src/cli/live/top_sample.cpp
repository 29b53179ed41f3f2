// Rates use the daemon's own clock, its uptime, so a slow answer does not distort them.
#include "cli/live/top_sample.hpp"

#include "base/files/json_text.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace waggle::cli {
namespace {

TopSample::Json transfer_fields(const TopSample::Json& download) {
  auto transfer = TopSample::Json::object();
  for (const char* name :
       {"name", "digest", "size", "have_bytes", "bytes_per_second", "seconds", "peers", "chunks"})
    transfer[name] = download.value(name, TopSample::Json());
  return transfer;
}

}  // namespace

std::uint64_t count_in(const nlohmann::ordered_json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_number() || found->get<double>() < 0) return 0;
  return found->get<std::uint64_t>();
}

nlohmann::ordered_json traffic_rates(const TopSample& now,
                                     const nlohmann::ordered_json& earlier_status) {
  auto rates = TopSample::Json::object();
  if (!now.status.contains("bytes")) return rates;
  auto before = earlier_status.value("bytes", TopSample::Json::object());
  auto after = now.status.at("bytes");
  double seconds =
      now.status.value("uptime_seconds", 0.0) - earlier_status.value("uptime_seconds", 0.0);
  const bool has_restarted = seconds <= 0 || std::ranges::any_of(traffic_kinds, [&](auto kind) {
                               return count_in(after, kind) < count_in(before, kind);
                             });
  if (before.empty() || has_restarted) {
    const auto samples = now.history.value("samples", TopSample::Json::array());
    before = TopSample::Json::object();
    after = samples.empty() ? before : samples.back();
    seconds = now.history.value("interval_seconds", 0.0);
  }
  for (const char* kind : traffic_kinds) {
    const auto gained = static_cast<double>(count_in(after, kind) - count_in(before, kind));
    rates[kind] = seconds > 0 ? static_cast<std::uint64_t>(std::round(gained / seconds)) : 0;
  }
  return rates;
}

nlohmann::ordered_json active_transfers(const nlohmann::ordered_json& reply) {
  std::vector<TopSample::Json> transfers;
  for (const auto& swarm : reply.value("swarms", TopSample::Json::array())) {
    if (!swarm.value("proven", false)) transfers.push_back(transfer_fields(swarm));
  }
  for (const auto& read : reply.value("reads", TopSample::Json::array())) {
    transfers.push_back(transfer_fields(read));
    transfers.back()["have_bytes"] = count_in(read, "bytes");
  }
  std::ranges::sort(transfers, {}, [](const TopSample::Json& transfer) {
    const TopSample::Json& seconds = transfer.at("seconds");
    return std::pair(seconds.is_number() ? -seconds.get<double>() : 0.0,
                     text_in(transfer, "digest"));
  });
  return transfers;
}

nlohmann::ordered_json to_json(const TopSample& sample) {
  TopSample::Json line = {{"time", sample.time}};
  if (!sample.problem.empty()) {
    line["error"] = sample.problem;
    return line;
  }
  for (const char* name : {"name", "ready", "draining", "paused", "members", "cache", "bytes"})
    line[name] = sample.status.value(name, TopSample::Json());
  line["bytes_per_second"] = sample.rates.empty() ? TopSample::Json() : sample.rates;
  line["transfers"] = sample.transfers;
  line["events"] = sample.events;
  return line;
}

}  // namespace waggle::cli
