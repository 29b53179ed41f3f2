// A summary, then three lists that share the remaining rows: transfers, members and events.
#include "cli/live/top_view.hpp"

#include "base/files/json_text.hpp"
#include "base/user_text.hpp"
#include "cli/live/event_feed.hpp"
#include "cli/status_text.hpp"
#include "cli/table.hpp"
#include "cli/terminal/terminal_text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <tuple>
#include <utility>

namespace waggle::cli {
namespace {

using TopJson = TopSample::Json;

constexpr std::size_t piped_members_max = 10;
constexpr std::size_t piped_map_cells = 20;
constexpr std::size_t map_cells_max = 64;
constexpr std::size_t transfer_figure_columns = 38;

// Parameters of ECMA-48's Select Graphic Rendition.
constexpr const char* sgr_bold = "1";
constexpr const char* sgr_reverse = "7";
constexpr const char* sgr_red = "31";
constexpr const char* sgr_yellow = "33";
constexpr std::array<const char*, traffic_kinds.size()> sgr_of_traffic = {"36", "32", "33", "35"};

struct TopSpan {
  std::string text;
  const char* style = nullptr;
};
using TopLine = std::vector<TopSpan>;

struct TopList {
  std::string heading;
  std::vector<TopLine> lines;  ///< the most important first
  std::size_t shown = 0;
};

/// One bar for each interval of the history, the newest last.
std::string traffic_graph(const TopJson& history, const char* kind, const TopScreen& screen) {
  constexpr std::size_t columns_before = 36;
  constexpr std::array<const char*, 8> blocks = {"▁", "▂", "▃", "▄", "▅", "▆", "▇", "█"};
  constexpr std::array<const char*, 8> marks = {".", ":", "-", "=", "+", "*", "%", "#"};
  if (!history.contains("samples") || screen.columns <= columns_before) return {};
  const TopJson& samples = history.at("samples");
  const std::size_t cells = screen.columns - columns_before;
  const std::size_t first = samples.size() - std::min(samples.size(), cells);
  std::uint64_t peak = 0;  // of all kinds, so that the graphs can be compared
  for (std::size_t i = first; i < samples.size(); ++i) {
    for (const char* any : traffic_kinds) peak = std::max(peak, count_in(samples[i], any));
  }
  std::string graph(cells - (samples.size() - first), ' ');
  for (std::size_t i = first; i < samples.size(); ++i) {
    const std::uint64_t bytes = count_in(samples[i], kind);
    const auto level = static_cast<std::size_t>(bytes / ((peak / blocks.size()) + 1));
    graph += bytes == 0 ? " " : (screen.has_unicode ? blocks : marks).at(level);
  }
  return graph;
}

std::vector<TopLine> summary_lines(const TopSample& sample,
                                   const std::optional<TopScreen>& screen) {
  const TopJson& status = sample.status;
  const TopJson& cache = status.at("cache");
  std::vector<TopLine> lines;
  lines.push_back(
      {{text_in(status, "name"), sgr_bold},
       {fmt::format("  {}, up {}, cache {} of {}  {}", node_state_text(status),
                    format_seconds(status.value("uptime_seconds", 0.0)),
                    format_bytes(count_in(cache, "bytes")),
                    format_bytes(count_in(cache, "max_bytes")), format_utc_time(sample.time))}});
  if (const std::string pause = pause_text(status); !pause.empty())
    lines.push_back({{"paused    " + pause, sgr_yellow}});
  if (sample.rates.empty()) {
    lines.push_back({{"This waggled reports no rates or events; upgrade and restart it."}});
    return lines;
  }
  lines.push_back({{"saved     "}, {savings_text(status), sgr_bold}});
  for (std::size_t i = 0; i < traffic_kinds.size(); ++i) {
    const char* kind = traffic_kinds.at(i);
    const auto rate = static_cast<double>(count_in(sample.rates, kind));
    lines.push_back({{fmt::format("{:<10}", kind), sgr_of_traffic.at(i)},
                     {fmt::format("{:<14}{:<10}", format_rate(rate),
                                  format_bytes(count_in(status.at("bytes"), kind)))}});
    if (screen)
      lines.back().push_back(
          {"  " + traffic_graph(sample.history, kind, *screen), sgr_of_traffic.at(i)});
  }
  return lines;
}

/// The most frequent letter of some chunks. A cell is missing until most of its chunks are here.
TopSpan chunk_cell(std::string_view chunks) {
  constexpr std::string_view sources = "lpu";
  if (2 * static_cast<std::size_t>(std::ranges::count(chunks, '.')) >= chunks.size()) return {"."};
  const auto most = std::ranges::max_element(
      sources, {}, [&](char source) { return std::ranges::count(chunks, source); });
  return {std::string(1, *most),
          sgr_of_traffic.at(static_cast<std::size_t>(most - sources.begin()))};
}

/// The chunk map scaled to `cells`, or a bar if the transfer has no map.
void add_chunk_map(TopLine& line, const TopJson& transfer, double fraction, std::size_t cells) {
  const std::string chunks = text_in(transfer, "chunks");
  if (chunks.empty()) {
    const auto full = static_cast<std::size_t>(fraction * static_cast<double>(cells));
    line.push_back({std::string(full, '#') + std::string(cells - full, '.')});
    return;
  }
  for (std::size_t cell = 0; cell < cells; ++cell) {
    const std::size_t first = cell * chunks.size() / cells;
    const std::size_t end = std::max(first + 1, (cell + 1) * chunks.size() / cells);
    line.push_back(chunk_cell(std::string_view(chunks).substr(first, end - first)));
  }
}

std::string transfer_name(const TopJson& transfer) {
  constexpr std::size_t digest_characters = 19;
  const std::string name = text_in(transfer, "name");
  return printable_text(name.empty() ? text_in(transfer, "digest").substr(0, digest_characters)
                                     : name);
}

TopList transfer_list(const TopJson& transfers, const std::optional<TopScreen>& screen) {
  if (transfers.empty()) return {"TRANSFERS  none", {}};
  const std::string title = fmt::format("TRANSFERS ({})", transfers.size());
  std::size_t name_columns = title.size();
  for (const TopJson& transfer : transfers)
    name_columns = std::max(name_columns, display_width(transfer_name(transfer)));
  std::size_t cells = piped_map_cells;
  if (screen) {
    const std::size_t room = screen->columns - std::min(screen->columns, transfer_figure_columns);
    name_columns = std::min(name_columns, std::max(title.size(), room * 2 / 3));
    cells = std::min(map_cells_max, room - std::min(room, name_columns));
  }
  const auto row = [&](const std::string& name, const std::string& done, const std::string& size,
                       const std::string& rate, const std::string& peers) {
    return fmt::format("{:<{}} {:>5} {:>10} {:>12} {:>5}  ", shorten_to_width(name, name_columns),
                       name_columns, done, size, rate, peers);
  };
  const std::string legend = "CHUNKS: l local, p peer, u upstream";
  TopList list{
      row(title, "DONE", "SIZE", "RATE", "PEERS") + (cells >= legend.size() ? legend : "CHUNKS"),
      {}};
  for (const TopJson& transfer : transfers) {
    const std::uint64_t size = count_in(transfer, "size");
    const auto have = static_cast<double>(std::min(size, count_in(transfer, "have_bytes")));
    const double fraction = size == 0 ? 0 : have / static_cast<double>(size);
    const TopJson& rate = transfer.at("bytes_per_second");
    const TopJson& peers = transfer.at("peers");
    TopLine line = {{row(transfer_name(transfer),
                         size == 0 ? "-" : fmt::format("{}%", static_cast<int>(100 * fraction)),
                         size == 0 ? "-" : format_bytes(size),
                         rate.is_number() ? format_rate(rate.get<double>()) : "-",
                         peers.is_number() ? dump_json(peers) : "-")}};
    add_chunk_map(line, transfer, fraction, cells);
    list.lines.push_back(std::move(line));
  }
  return list;
}

TopList member_list(const TopSample& sample) {
  constexpr std::size_t name_columns_max = 40;
  std::vector<TopJson> members(sample.members.begin(), sample.members.end());
  std::ranges::sort(members, {}, [](const TopJson& member) {
    const std::string state = text_in(member, "state");
    return std::tuple(state == "left", state == "alive", text_in(member, "zone"),
                      text_in(member, "name"));
  });
  std::size_t name_columns = 0;
  for (const TopJson& member : members)
    name_columns = std::max(name_columns, display_width(printable_text(text_in(member, "name"))));
  name_columns = std::min(name_columns, name_columns_max);
  TopList list{"MEMBERS  " + member_counts_text(sample.status), {}};
  for (const TopJson& member : members) {
    const std::string name = printable_text(text_in(member, "name"));
    const std::string state = text_in(member, "state");
    const TopJson addresses = member.value("addresses", TopJson::array());
    std::string rest = addresses.empty() ? "" : addresses.front().get<std::string>();
    if (const std::string zone = text_in(member, "zone"); !zone.empty()) rest += "  zone " + zone;
    if (member.value("draining", false)) rest += "  draining";
    if (member.value("self", false)) rest += "  (this node)";
    const char* style = state == "faulty" ? sgr_red : state == "suspect" ? sgr_yellow : nullptr;
    list.lines.push_back(
        {{fmt::format("{:<{}}  ", shorten_to_width(name, name_columns), name_columns)},
         {fmt::format("{:<9}", state), style},
         {rest}});
  }
  return list;
}

TopList event_list(const TopJson& events) {
  TopList list{events.empty() ? "EVENTS  none" : "EVENTS  newest first, times in UTC", {}};
  for (auto event = events.rbegin(); event != events.rend(); ++event) {
    const std::string level = text_in(*event, "level");
    const char* style = level == "error" ? sgr_red : level == "warning" ? sgr_yellow : nullptr;
    list.lines.push_back(
        {{format_utc_time(event->value("time", 0.0)).substr(11, 8) + "  "},
         {(style != nullptr ? level + ": " : "") + text_in(*event, "message"), style}});
  }
  return list;
}

/// Deals out the rows in turns; the first list, the transfers, gets two in each.
void share_rows(std::vector<TopList>& lists, std::size_t rows) {
  for (std::size_t before = 0; before != rows;) {
    before = rows;
    for (const std::size_t index : {0U, 1U, 2U, 0U}) {
      TopList& list = lists.at(index);
      if (rows == 0 || list.shown == list.lines.size()) continue;
      ++list.shown;
      --rows;
    }
  }
}

std::string painted_line(const TopLine& line, const std::optional<TopScreen>& screen) {
  std::string text;
  std::size_t room = screen ? screen->columns : std::string::npos;
  for (const TopSpan& span : line) {
    const std::string part = cut_to_width(printable_text(span.text), room);
    room -= display_width(part);
    const bool is_styled = screen && screen->has_color && span.style != nullptr;
    text += is_styled ? fmt::format("\x1b[{}m{}\x1b[m", span.style, part) : part;
  }
  text.erase(text.find_last_not_of(' ') + 1);
  return text;
}

std::vector<TopLine> frame_lines(const TopSample& sample, const std::optional<TopScreen>& screen) {
  if (!sample.problem.empty())
    return {TopLine{{format_utc_time(sample.time) + "  "}, {"waiting for waggled", sgr_red}},
            TopLine{TopSpan{sample.problem}}};
  std::vector<TopLine> lines = summary_lines(sample, screen);
  std::vector<TopList> lists = {transfer_list(sample.transfers, screen), member_list(sample),
                                event_list(sample.events)};
  const bool has_gaps = screen && screen->rows >= TopScreen().rows;
  if (screen) {
    const std::size_t used = lines.size() + (lists.size() * (has_gaps ? 2 : 1)) + 1;
    share_rows(lists, screen->rows - std::min(screen->rows, used));
  } else {
    for (TopList& list : lists) list.shown = list.lines.size();
    lists[1].shown = std::min(lists[1].shown, piped_members_max);
  }
  for (TopList& list : lists) {
    if (has_gaps) lines.emplace_back();
    if (screen) list.heading.resize(std::max(list.heading.size(), screen->columns), ' ');
    lines.push_back({{list.heading, sgr_reverse}});
    list.lines.resize(list.shown);
    lines.insert(lines.end(), list.lines.begin(), list.lines.end());
  }
  return lines;
}

}  // namespace

std::vector<std::string> format_top(const TopSample& sample,
                                    const std::optional<TopScreen>& screen) {
  std::vector<TopLine> lines = frame_lines(sample, screen);
  if (screen) {
    lines.resize(screen->rows);
    if (screen->rows > 1) lines.back() = {TopSpan{"q: quit"}};
  }
  std::vector<std::string> painted;
  painted.reserve(lines.size());
  for (const TopLine& line : lines) painted.push_back(painted_line(line, screen));
  return painted;
}

}  // namespace waggle::cli
