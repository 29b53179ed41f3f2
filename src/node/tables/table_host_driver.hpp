// Runs a replicated table on the daemon's thread: its members, messages, timer and journal.
#pragma once

#include "node/core/core_loop_driver.hpp"
#include "node/tables/journal_file_driver.hpp"
#include "table/table_core.hpp"

#include <boost/asio/steady_timer.hpp>

#include <deque>
#include <memory>

namespace waggle::node {

class PayloadDriver;
struct Config;

[[nodiscard]] objects::TableConfig table_config(const Config& config, CoreLoop& loop);

/// A subclass adds what the records' pieces need.
class TableHost : public objects::Host {
 public:
  struct Settings {
    objects::TableConfig table;
    AppKind kind;
    std::uint8_t version_min;  ///< of the gossip protocol; older members have no such table
  };
  using Input = std::function<void(objects::TableCore&, TimePoint)>;
  using Written = objects::TableCore::Written;

  /// @param loop, payload  must outlive the object
  TableHost(const boost::asio::any_io_executor& executor, CoreLoop& loop, PayloadDriver& payload,
            const Settings& settings, JournalFile file);
  ~TableHost() override;
  TableHost(const TableHost&) = delete;
  TableHost& operator=(const TableHost&) = delete;

  /// Feeds the core, with the members as they are now.
  void input(const Input& apply);
  void input_later(Input apply) {
    later([this, apply = std::move(apply)] { input(apply); });
  }

  /// A callback for the core, which runs `action` from the executor.
  [[nodiscard]] std::function<void()> deferred(std::function<void()> action) {
    return [this, action = std::move(action)] { later(action); };
  }

  /// Gives the core a client's write. @param begin  gets the time and the core's callback
  template <typename Write>
  void write(Written done, const Write& begin) {
    input([&](objects::TableCore& core, TimePoint now) {
      begin(core, now, [this, done](std::optional<content::ObjectWriteFailure> failure) {
        later([done, failure = std::move(failure)] { done(failure); });
      });
    });
  }

  /// As content::ObjectTable::lock().
  [[nodiscard]] content::ObjectTable::Lock lock(std::string_view name,
                                                std::function<void()> granted);
  [[nodiscard]] std::uint64_t agreed_ms() { return core_.agreed_ms(loop_.now()); }
  [[nodiscard]] const objects::TableCore& core() const { return core_; }

  [[nodiscard]] std::uint64_t wall_ms() const override;
  void send(const NodeId& to, Route route, const Bytes& message) override {
    outbox_.push_back({to, route, message});
  }
  [[nodiscard]] std::uint8_t message_version(const NodeId& node) const override;
  void write_journal(objects::JournalWrite step) override;

 protected:
  /// Reads the journal, and starts to run. @throws StartError
  void load();
  /// Must follow every input of the core.
  void flush();
  void later(std::function<void()> action);
  [[nodiscard]] objects::TableCore& mutable_core() { return core_; }
  [[nodiscard]] const objects::TableConfig& config() const { return settings_.table; }
  [[nodiscard]] boost::asio::any_io_executor executor() { return timer_.get_executor(); }
  /// Null unless it is a live member with this table.
  [[nodiscard]] const gossip::Member* find_able(const NodeId& node) const;
  /// Since the first input, because reading the journal and the cache may take long.
  [[nodiscard]] Duration waited() const { return loop_.now() - started_.value_or(loop_.now()); }

 private:
  struct Outgoing {
    NodeId to;
    Route route;
    Bytes message;
  };

  /// See objects::TableCore::set_members().
  [[nodiscard]] virtual bool expects_members() const = 0;
  virtual void before_timeout() {}
  virtual void after_input() = 0;

  void refresh_members(Duration age_max);
  [[nodiscard]] Duration members_interval() const;
  void wake_by(TimePoint time);

  CoreLoop& loop_;
  PayloadDriver& payload_;
  Settings settings_;
  objects::TableCore core_;
  std::shared_ptr<JournalFile> file_;  ///< shared with the write under way
  boost::asio::steady_timer timer_;
  TimePoint wake_ = objects::never;
  std::optional<TimePoint> members_read_;
  std::uint64_t members_version_ = 0;
  std::optional<TimePoint> started_;
  bool is_writing_ = false;
  std::deque<Outgoing> outbox_;
  std::shared_ptr<TableHost> self_{this, [](TableHost*) {}};  ///< expires with the object
};

}  // namespace waggle::node
