// A position is fields with NUL between them, which no blob's name has: the first cursor's marker;
// a flag and `passed_count_`; `after_`; and for each further cursor the rest of its prefix and its
// marker.
#include "objects/stores/azure_walk.hpp"

#include "base/text.hpp"

#include <algorithm>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

constexpr std::size_t probe_entries_max = 100;
constexpr std::size_t skipped_entries_max = 1000;
/// No UTF-8 has this byte, so a prefix with it is greater than all keys with that prefix.
constexpr char past_prefix = '\xff';
/// In UTF-8, characters beyond U+FFFF begin with this byte or a higher one. UTF-16 sorts them
/// before U+E000 to U+FFFF, which have three bytes and begin with 0xEE or 0xEF.
constexpr char astral_lead = '\xf0';

bool is_below(char byte, char bound) {
  return static_cast<unsigned char>(byte) < static_cast<unsigned char>(bound);
}

const std::string& key_of_entry(const AzureWalk::Entry& entry) { return entry.object.key; }

/// The gap of the stem that has this key, or empty.
std::string gap_of(const std::string& key, const std::string& stem, char pivot) {
  if (key.size() <= stem.size() || !key.starts_with(stem) || !is_below(key[stem.size()], pivot))
    return {};
  if (pivot == '/') return key.substr(0, stem.size() + 1);
  return is_below(key[stem.size()], '\xee') ? "" : key.substr(0, stem.size() + 3);
}

}  // namespace

AzureWalk::AzureWalk(std::string prefix, std::string delimiter, std::size_t entries_max,
                     std::string_view after)
    : prefix_(std::move(prefix)),
      delimiter_(std::move(delimiter)),
      entries_max_(entries_max),
      after_(after.substr(0, after.find('\0'))) {
  if (entries_max_ > 0) cursors_.push_back({prefix_, ""});
}

bool AzureWalk::resume(std::string_view position) {
  const std::vector<std::string_view> fields = split_at(position, '\0');
  is_bare_ = fields.size() == 1;
  unsigned long long passed_count = 0;
  if (!is_bare_ && (fields.size() % 2 == 0 || fields[1].empty() ||
                    !parse_decimal(fields[1].substr(1), passed_count)))
    return false;
  if (cursors_.empty()) return true;
  cursors_.front().marker = fields[0];
  if (is_bare_) return true;
  is_after_at_marker_ = fields[1].front() == '1';
  passed_count_ = std::min<std::size_t>(passed_count, 2 * skipped_entries_max);
  after_ = fields[2];
  for (std::size_t index = 3; index < fields.size(); index += 2) {
    cursors_.push_back(
        {cursors_.back().prefix + std::string(fields[index]), std::string(fields[index + 1])});
  }
  return true;
}

std::string AzureWalk::position() const {
  if (cursors_.empty()) return {};
  std::string text = cursors_.front().marker;
  if (is_bare_) return text;
  std::size_t passed_count = 0;
  if (const std::optional<Page>& page = cursors_.back().page) {
    passed_count = static_cast<std::size_t>(
        std::ranges::upper_bound(page->entries, after_, {}, key_of_entry) - page->entries.begin());
  }
  text += '\0' + std::string(is_after_at_marker_ ? "1" : "0") + std::to_string(passed_count);
  text += '\0' + after_;
  for (std::size_t index = 1; index < cursors_.size(); ++index) {
    text += '\0' + cursors_[index].prefix.substr(cursors_[index - 1].prefix.size());
    text += '\0' + cursors_[index].marker;
  }
  return text;
}

std::optional<AzureWalk::Query> AzureWalk::next_query() const {
  if (cursors_.empty() || !entries_.empty()) return std::nullopt;
  if (probe_) {
    return Query{probe_->stem, "/", probe_->marker,
                 probe_->pivot == '/' ? probe_entries_max : skipped_entries_max};
  }
  return Query{cursors_.back().prefix, delimiter_, cursors_.back().marker,
               has_skipped_ && !is_bare_ ? skipped_entries_max : passed_count_ + entries_max_};
}

bool AzureWalk::add_page(Page page) {
  if (probe_) {
    if (!add_probe_page(page)) return false;
  } else {
    if (!page.next_marker.empty() && page.next_marker == cursors_.back().marker) return false;
    take_page(std::move(page));
  }
  advance();
  return true;
}

bool AzureWalk::add_probe_page(const Page& page) {
  Probe& probe = probe_.value();
  bool is_complete = page.next_marker.empty();
  if (!is_complete && page.next_marker == probe.marker) return false;
  probe.marker = page.next_marker;
  for (const Entry& entry : page.entries) {
    const std::string& key = entry.object.key;
    if (std::string gap = gap_of(key, probe.stem, probe.pivot); !gap.empty())
      probe.gaps.insert(std::move(gap));
    if (probe.pivot == '/' && key.size() > probe.stem.size() &&
        is_below('/', key[probe.stem.size()]))
      is_complete = true;
  }
  // One gap may have millions of names, so the few bytes that remain are all tried.
  if (!is_complete && probe.pivot == '/' && !probe.gaps.empty()) {
    for (char byte = probe.gaps.rbegin()->back(); byte < '/'; ++byte)
      probe.gaps.insert(probe.stem + byte);
    is_complete = true;
  }
  if (!is_complete) return true;
  gaps_[{probe.stem, probe.pivot}] = std::move(probe.gaps);
  probe_.reset();
  return true;
}

void AzureWalk::take_page(Page page) {
  Cursor& cursor = cursors_.back();
  passed_count_ = 0;
  std::erase_if(page.entries,
                [&](const Entry& entry) { return !entry.object.key.starts_with(cursor.prefix); });
  // With a delimiter, a response need not show how prefixes and blobs are ordered.
  if (delimiter_.empty() && !page.entries.empty()) {
    const std::string& last = page.entries.back().object.key;
    for (auto slash = last.find('/'); slash != std::string::npos;
         slash = last.find('/', slash + 1)) {
      std::string stem = last.substr(0, slash);
      const auto is_in_gap = [&](const std::string& key) {
        return !gap_of(key, stem, '/').empty();
      };
      if ((is_after_at_marker_ && is_in_gap(after_)) ||
          std::ranges::any_of(page.entries, is_in_gap, key_of_entry))
        cursor.settled.insert(std::move(stem));
    }
  }
  // A gap's prefix may end with the delimiter, which Azure then does not see.
  for (Entry& entry : page.entries) {
    const std::size_t at = entry.object.key.find(delimiter_, prefix_.size());
    if (!delimiter_.empty() && at != std::string::npos)
      entry = {{entry.object.key.substr(0, at + delimiter_.size()), 0, ""}, true};
  }
  std::ranges::stable_sort(page.entries, {}, key_of_entry);
  cursor.page = std::move(page);
}

std::string AzureWalk::find_gap(const Cursor& cursor) {
  const Page& page = cursor.page.value();
  if (is_bare_ || page.next_marker.empty() || page.entries.empty()) return {};
  const std::string& last = page.entries.back().object.key;
  for (std::size_t at = cursor.prefix.size(); at < last.size(); ++at) {
    if (last[at] != '/' && is_below(last[at], astral_lead)) continue;
    const char pivot = last[at] == '/' ? '/' : astral_lead;
    std::string stem = last.substr(0, at);
    if (stem + pivot <= after_ || (pivot == '/' && cursor.settled.contains(stem))) continue;
    const auto known = gaps_.find({stem, pivot});
    if (known == gaps_.end()) {
      probe_ = {std::move(stem), pivot};
      return {};
    }
    for (const std::string& gap : known->second) {
      if (gap + past_prefix > after_) return gap;
    }
  }
  return {};
}

void AzureWalk::pass(const std::string& key) {
  if (key <= after_) return;
  after_ = key;
  is_after_at_marker_ = false;
}

bool AzureWalk::give_out(const Page& page, const std::string& end) {
  for (const Entry& entry : page.entries) {
    const std::string& key = entry.object.key;
    if (!end.empty() && key >= end) break;
    if (key <= after_) continue;
    if (entries_.size() >= entries_max_ && !is_bare_) return false;
    entries_.push_back(entry);
    pass(key);
  }
  return true;
}

void AzureWalk::advance() {
  while (!probe_ && !cursors_.empty() && cursors_.back().page) {
    Cursor& cursor = cursors_.back();
    const Page& page = cursor.page.value();
    std::string gap = find_gap(cursor);
    if (probe_ || !give_out(page, gap)) return;
    if (!gap.empty()) {
      is_after_at_marker_ = false;
      cursors_.push_back({std::move(gap), ""});
    } else if (page.next_marker.empty()) {
      pass(cursor.prefix + past_prefix);
      cursors_.pop_back();
    } else {
      if (!page.entries.empty()) is_after_at_marker_ = page.entries.back().object.key == after_;
      has_skipped_ = has_skipped_ || entries_.empty();
      cursor = {cursor.prefix, page.next_marker};
    }
    if (!entries_.empty()) return;
  }
}

}  // namespace waggle::mirror::s3
