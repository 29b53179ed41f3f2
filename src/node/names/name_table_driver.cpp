// A node that is ready without members has a table of its own, and merges it when it meets them.
#include "node/names/name_table_driver.hpp"

#include "config/config.hpp"
#include "node/system/log_driver.hpp"

namespace waggle::node {

namespace {

/// For about 300 removals on a full disk.
constexpr std::uint64_t name_journal_reserve_bytes = 48 * limits::KiB;
constexpr Duration name_write_time_max = std::chrono::seconds(10);

}  // namespace

NameTable::NameTable(const boost::asio::any_io_executor& executor, CoreLoop& loop,
                     PayloadDriver& payload, const Config& config)
    : TableHost(executor, loop, payload,
                {NameRecords::configure(table_config(config, loop)), AppKind::names,
                 name_records_version},
                JournalFile(cache::posix_file_ops(), config.node.data_dir,
                            {.name = "name-records",
                             .reserve_bytes = name_journal_reserve_bytes,
                             .is_private = true,
                             .can_start_anew = true})),
      loop_(loop) {
  load();
}

bool NameTable::has_old_members() const {
  const gossip::Gossip& gossip = loop_.distributor().gossip();
  return std::ranges::any_of(gossip.live(), [&gossip](const NodeId& node) {
    return gossip.find(node)->version_max < name_records_version;
  });
}

bool NameTable::has_caught_up() const {
  return is_synced() && !core().is_comparing() &&
         std::ranges::all_of(loop_.distributor().gossip().live(), [this](const NodeId& node) {
           return find_able(node) == nullptr || core().roster().is_live(node);
         });
}

void NameTable::change(const NameChanges& changes) {
  if (changes.empty()) return;
  open_writes_.insert(++write_count_);
  const Written done = [this, number = write_count_](const auto& failure) {
    open_writes_.erase(number);
    if (failure) ++failure_count_;
    if (!std::exchange(is_failing_, failure.has_value()) && failure)
      logger(LogModule::cache).warn("cannot store a name record; `waggle doctor` checks the disk");
    loop_.waits().notify();
  };
  write(done, [&changes](objects::TableCore& core, TimePoint now, Written written) {
    NameRecords::write(core, now, changes, std::move(written));
  });
}

boost::asio::awaitable<bool> NameTable::written() {
  const std::uint64_t failures = failure_count_;
  const auto have_ended = [this, last = write_count_] {
    return open_writes_.empty() || *open_writes_.begin() > last;
  };
  const bool is_in_time = co_await loop_.waits().until(have_ended, name_write_time_max);
  co_return is_in_time&& failures == failure_count_;
}

void NameTable::after_input() {
  const std::tuple state(is_synced(), core().is_comparing(), core().roster().size(),
                         records().hash());
  if (std::exchange(notified_, state) != state) loop_.waits().notify();
}

}  // namespace waggle::node
