// Seeded histories of all verbs on the cores, against a model of what the guides promise.
// tests/e2e/harness/promises does the same with real daemons, and with the branches of a Hub.
#include "name_world.hpp"

#include <doctest/doctest.h>
#include <fmt/format.h>

using namespace waggle;
using namespace std::chrono_literals;
using node::Pinner;
using node::test::Files;
using node::test::NameWorld;

namespace {

constexpr const char* promised_name = "waggle://a";
constexpr std::uint32_t promised_owner = 1001;
constexpr std::uint32_t other_user = 1002;

/// What the commands so far mean for one version.
struct Promised {
  std::string version;
  Files files;
  node::test::PublishOptions options{};
  std::map<std::size_t, Pinner> pins{};  ///< by node; these must last
  std::set<std::size_t> publishers{};    ///< where `publish` may have pinned it
  std::set<std::size_t> operators{};     ///< where an operator may have
  bool is_unpinned = false;              ///< by `unpin --all`
  bool may_vanish = false;               ///< `rm` on a node may have taken its last copy
};

class PromiseHistory {
 public:
  explicit PromiseHistory(std::uint64_t seed) : names_(seed) {}

  void run() {
    using Step = void (PromiseHistory::*)(std::size_t);
    std::vector<Step> steps{&PromiseHistory::publish_next};
    // Without some kinds of step, the others meet more often.
    for (const Step step :
         {&PromiseHistory::publish_again, &PromiseHistory::publish_again,
          &PromiseHistory::publish_many, &PromiseHistory::get, &PromiseHistory::get,
          &PromiseHistory::mount, &PromiseHistory::pin, &PromiseHistory::unpin,
          &PromiseHistory::remove_here, &PromiseHistory::remove_everywhere, &PromiseHistory::drain,
          &PromiseHistory::evict, &PromiseHistory::stop, &PromiseHistory::stop,
          &PromiseHistory::start_all, &PromiseHistory::cut_power, &PromiseHistory::partition}) {
      if (chance(0.65)) steps.push_back(step);
    }
    INFO("the history:\n", trace_);
    settle(1s);
    for (int count = 0; count < 30; ++count) {
      const std::vector<std::size_t> nodes = connected();
      (this->*steps[below(steps.size())])(nodes[below(nodes.size())]);
      settle(2ms);
      check_privacy();
      check_kept_versions();
    }
    start_all(0);
    check_privacy();
    check_ended_pins();
    check_space();
  }

 private:
  static constexpr std::size_t node_count = 3;

  std::size_t below(std::size_t count) { return names_.world.prng().below(count); }
  bool chance(double share) { return names_.world.prng().chance(share); }
  std::string new_content() { return all_contents_.emplace_back(names_.new_digest().hex()); }
  void note(std::size_t at, const std::string& verb, const std::string& version = {}) {
    trace_ += fmt::format("n{} {} {}\n", at, verb, version.substr(0, 13));
  }
  bool is_up(std::size_t at) { return names_.world.node(at).is_up(); }

  /// The running nodes that are not cut off.
  std::vector<std::size_t> connected() {
    std::vector<std::size_t> nodes;
    for (std::size_t at = 0; at < node_count; ++at) {
      if (is_up(at) && names_.world.node(at).side == 0) nodes.push_back(at);
    }
    return nodes;
  }
  bool is_connected(std::size_t at) { return std::ranges::count(connected(), at) > 0; }

  void settle(Duration time) {
    names_.world.run_for(time);
    for (std::size_t turn = 0; turn < 2 * node_count; ++turn) {
      if (names_.is_ready(turn % node_count)) names_.upkeep(turn % node_count);
    }
  }

  Promised* find(const std::string& version) {
    const auto found = std::ranges::find(versions_, version, &Promised::version);
    return found == versions_.end() ? nullptr : &*found;
  }
  Promised& recent() {
    return versions_[versions_.size() - 1 - below(std::min<std::size_t>(3, versions_.size()))];
  }
  node::SnapshotPtr snapshot_at(std::size_t at, const std::string& version) {
    for (const auto& [id, snapshot] : names_.machines[at].snapshots) {
      if (snapshot->version == version) return snapshot;
    }
    return nullptr;
  }
  bool is_pinned(std::size_t at, const std::string& version) {
    const node::SnapshotPtr snapshot = snapshot_at(at, version);
    return snapshot && pinner_of(*snapshot, names_.machines[at].pins) != Pinner::nobody &&
           names_.is_complete(at, *snapshot);
  }
  bool is_mounted(std::size_t at, const std::string& version) {
    return std::ranges::any_of(names_.machines[at].mounted, [&](const std::string& id) {
      return names_.machines[at].snapshots.at(id)->version.starts_with(version);
    });
  }
  bool is_kept(const Promised& one) {
    return std::ranges::any_of(connected(), [&](std::size_t at) {
      return one.pins.contains(at) || is_mounted(at, one.version);
    });
  }

  void publish(std::size_t at, Files files, node::test::PublishOptions options) {
    options.modified_seconds = below(3);
    const bool is_taken = std::ranges::count(versions_, false, &Promised::may_vanish) > 0;
    if (is_taken) REQUIRE(!names_.publish(at, promised_name, other_user, files, options));
    const auto made = names_.publish(at, promised_name,
                                     is_taken && chance(0.2) ? 0 : promised_owner, files, options);
    REQUIRE(made);
    note(at,
         fmt::format("publish --public={} --keep {} --ttl {}", options.is_public, options.keep,
                     options.ttl_ms),
         made->version);
    Promised next =
        find(made->version) != nullptr ? *find(made->version) : Promised{made->version, files};
    std::erase_if(versions_, [&](const Promised& one) { return one.version == made->version; });
    next.options = options;
    next.is_unpinned = next.may_vanish = false;
    const std::vector<std::size_t> nodes = connected();
    for (const std::size_t holder : std::set{at, chance(0.3) ? nodes[below(nodes.size())] : at}) {
      if (holder != at) names_.fetch(holder, promised_name, *made, Pinner::publish);
      if (holder != at) note(holder, "copy");
      next.publishers.insert(holder);
      next.pins.emplace(holder, Pinner::publish);
    }
    if (options.ttl_ms > 0) next.pins.clear();
    for (std::size_t i = 0; i < versions_.size(); ++i) {
      std::erase_if(versions_[i].pins, [&](const auto& pin) {
        return (pin.second == Pinner::publish && versions_.size() - i >= options.keep) ||
               (pin.second == Pinner::name && pin.first == at);
      });
    }
    versions_.push_back(std::move(next));
    publisher_ = at;
  }

  node::test::PublishOptions any_options() {
    return {chance(0.6), 1 + below(3), chance(0.15) ? 1000U : 0U};
  }

  void publish_next(std::size_t at) {
    Files files = versions_.empty() ? Files() : versions_.back().files;
    for (const char* path : {"a", "b", "c", "large"}) {
      if (!files.contains(path) || chance(0.2)) files[path] = new_content();
    }
    files["step"] = new_content();
    if (files.erase(".env") == 0 && chance(0.6)) files[".env"] = new_content();
    publish(at, files, any_options());
  }

  void publish_again(std::size_t at) {
    if (!versions_.empty()) publish(at, recent().files, any_options());
  }

  /// More versions than a name has records.
  void publish_many(std::size_t at) {
    const node::test::PublishOptions options{chance(0.5), chance(0.5) ? 2U : 20U};
    for (int count = 0; count < 21 && chance(0.98); ++count)
      publish(at, {{"step", new_content()}}, options);
  }

  /// Checks what the name means on a node. @param is_informed  it can know of all commands
  std::optional<node::test::Resolved> resolve(std::size_t at, bool is_informed) {
    auto resolved = names_.resolve(at, promised_name);
    note(at, "read", resolved ? resolved->version.version : "");
    const Promised* found = resolved ? find(resolved->version.version) : nullptr;
    if (found != nullptr) REQUIRE(names_.files_of(resolved->version) == found->files);
    if (resolved && !resolved->warns) REQUIRE(found != nullptr);
    for (auto newer = versions_.rbegin(); newer != versions_.rend() && &*newer != found; ++newer) {
      if (resolved && !resolved->warns) REQUIRE(newer->may_vanish);
      if (is_informed && newer == versions_.rbegin()) REQUIRE(!is_kept(*newer));
    }
    if (!resolved || !is_informed) return std::nullopt;
    REQUIRE(found != nullptr);
    REQUIRE(resolved->version.publication.is_public == found->options.is_public);
    if (found->options.is_public) check_open(names_.stream_of(resolved->version));
    return resolved;
  }

  void get(std::size_t at) {
    const auto resolved = resolve(at, true);
    if (!resolved) return;
    auto& [files, version] = directories_[at];
    const Files written = names_.files_of(resolved->version);
    for (const auto& [path, content] : written) {
      if (files.contains(path) && resolved->guard.keeps(sha256_of(as_bytes(files.at(path)))))
        return;
    }
    const Promised* earlier = find(std::exchange(version, resolved->version.version));
    if (earlier != nullptr && !earlier->may_vanish) REQUIRE(earlier <= find(version));
    for (const auto& [path, content] : written) files[path] = content;
    names_.fetch(at, promised_name, resolved->version, Pinner::nobody);
  }

  void mount(std::size_t at) {
    if (chance(0.3)) names_.machines[at].mounted.clear();
    if (const auto resolved = resolve(at, true))
      names_.machines[at].mounted.insert(
          names_.fetch(at, promised_name, resolved->version, Pinner::nobody));
  }

  void pin(std::size_t at) {
    if (versions_.empty()) return;
    Promised& one = recent();
    if (!is_kept(one)) return;
    const bool is_by_name = &one == &versions_.back() && chance(0.5);
    note(at, is_by_name ? "pin the name" : "pin", one.version);
    const auto resolved = names_.resolve(at, promised_name, is_by_name ? "" : one.version);
    REQUIRE(resolved.value().version.version == one.version);
    names_.fetch(at, promised_name, resolved->version, is_by_name ? Pinner::name : Pinner::version);
    for (Promised& other : versions_) {
      std::erase_if(other.pins, [&](const auto& pin) {
        return is_by_name && &other != &one && pin.first == at && pin.second == Pinner::name;
      });
    }
    one.operators.insert(at);
    if (one.options.ttl_ms > 0) return;
    // A pin of the name changes nothing where the version is pinned already.
    if (is_by_name)
      one.pins.emplace(at, one.publishers.contains(at) ? Pinner::publish : Pinner::name);
    if (!is_by_name) one.pins[at] = Pinner::version;
  }

  void unpin(std::size_t at) {
    const bool is_everywhere = chance(0.5);
    note(at, is_everywhere ? "unpin --all" : "unpin");
    names_.unpin(at, promised_name, is_everywhere);
    for (Promised& one : versions_) {
      std::erase_if(one.pins, [&](const auto& pin) { return is_everywhere || pin.first == at; });
      std::erase_if(one.operators, [&](std::size_t node) { return is_everywhere || node == at; });
      one.is_unpinned = one.is_unpinned || is_everywhere;
    }
  }

  void remove_here(std::size_t /*at*/) {
    if (versions_.empty() || !is_connected(publisher_)) return;
    Promised& one = recent();
    if (is_mounted(publisher_, one.version)) return;
    note(publisher_, "rm", one.version);
    names_.remove_here(publisher_, promised_name, one.version);
    one.pins.erase(publisher_);
    one.may_vanish = true;
  }

  void remove_everywhere(std::size_t at) {
    const std::string version = versions_.empty() || chance(0.25) ? "" : recent().version;
    if (std::ranges::any_of(connected(),
                            [&](std::size_t node) { return is_mounted(node, version); }))
      return;
    note(at, "rm --all", version);
    names_.remove(at, promised_name, version);
    std::erase_if(versions_, [&](const Promised& one) { return one.version.starts_with(version); });
  }

  /// Empties the node's cache, if the node may be removed.
  void drain(std::size_t at) {
    note(at, "drain");
    if (!names_.drain(at)) {
      REQUIRE(connected().size() == 1);
      return;
    }
    for (Promised& one : versions_) {
      bool is_taken = false;
      for (const std::size_t other : connected()) {
        if (other == at || !is_pinned(other, one.version)) continue;
        is_taken = true;
        one.publishers.insert(other);
        if (one.operators.contains(at)) one.operators.insert(other);
      }
      if (one.pins.erase(at) > 0) REQUIRE(is_taken);
    }
    NameWorld::Machine& machine = names_.machines[at];
    machine.mounted.clear();
    machine.pins = {};
    names_.evict(at, 1);
  }

  void evict(std::size_t /*at*/) {
    for (const std::size_t node : connected()) names_.evict(node, chance(0.5) ? 1 : 0.3);
  }

  void stop(std::size_t at) {
    if (connected().size() == 1 || is_split_) return;
    note(at, "stops");
    names_.crash(at);
    settle(5s);
    evict(at);
    for (const std::size_t node : connected()) get(node);
  }

  void start(std::size_t at) {
    if (is_up(at)) return;
    note(at, "starts");
    names_.world.node(at).start();
  }

  void start_all(std::size_t /*at*/) {
    for (std::size_t node = 0; node < node_count; ++node) {
      names_.world.node(node).side = 0;
      start(node);
    }
    is_split_ = false;
    settle(8s);
  }

  /// The nodes that have missed commands start first.
  void cut_power(std::size_t at) {
    const std::vector<std::size_t> informed = connected();
    for (std::size_t node = 0; node < node_count; ++node) names_.crash(node);
    names_.world.run_for(5s);
    for (std::size_t node = 0; node < node_count; ++node) {
      names_.world.node(node).side = 0;
      if (std::ranges::count(informed, node) == 0) start(node);
    }
    settle(5s);
    for (const std::size_t node : connected()) resolve(node, false);
    start_all(at);
  }

  void partition(std::size_t at) {
    for (std::size_t node = 0; is_split_ && node < node_count; ++node) {
      if (!is_connected(node)) resolve(node, false);
    }
    if (connected().size() < node_count) return start_all(at);
    names_.world.node(at).side = 1;
    note(at, "is cut off");
    is_split_ = true;
    settle(5s);
  }

  /// These bytes are open to all users.
  void check_open(const std::string& bytes) {
    constexpr std::size_t content_bytes = 64;
    for (std::size_t at = 0; at + content_bytes <= bytes.size(); at += content_bytes) {
      const std::string content = bytes.substr(at, content_bytes);
      const auto shows_it = [&](const Promised& one) {
        return one.options.is_public && std::ranges::any_of(one.files, [&](const auto& file) {
                 return file.second == content;
               });
      };
      if (std::ranges::count(all_contents_, content) > 0)
        REQUIRE(std::ranges::any_of(versions_, shows_it));
    }
  }

  void check_privacy() {
    for (const std::size_t at : connected()) {
      NameWorld::Machine& machine = names_.machines[at];
      for (const Digest& blob : machine.open_blobs[promised_name])
        check_open(names_.content_of(blob));
      for (const std::string& id : machine.mounted) {
        const node::Snapshot& shown = *machine.snapshots.at(id);
        const Promised* promised = find(shown.version);
        REQUIRE(node::Publication::of(shown).value().is_public ==
                (promised != nullptr && promised->options.is_public));
      }
    }
  }

  void check_kept_versions() {
    for (const Promised& one : versions_) {
      CAPTURE(one.version);
      for (const auto& [at, pinner] : one.pins) REQUIRE(is_pinned(at, one.version));
    }
  }

  void check_ended_pins() {
    const std::size_t keep =
        std::min(versions_.empty() ? 0 : versions_.back().options.keep, versions_.size());
    const bool are_newest_kept = std::ranges::none_of(
        std::span(versions_).last(keep), [](const Promised& one) { return one.pins.empty(); });
    for (std::size_t i = 0; i < versions_.size(); ++i) {
      const Promised& one = versions_[i];
      const bool is_outdated = are_newest_kept && i + keep < versions_.size();
      for (std::size_t at = 0; at < node_count; ++at) {
        if (!one.operators.contains(at) &&
            (one.options.ttl_ms > 0 || one.is_unpinned || is_outdated))
          REQUIRE(!is_pinned(at, one.version));
      }
    }
  }

  /// A node is away during the last `rm --all`.
  void check_space() {
    for (auto& [at, machine] : names_.machines) machine.mounted.clear();
    names_.crash(2);
    settle(5s);
    names_.remove(0, promised_name, "");
    start_all(0);
    for (auto& [at, machine] : names_.machines) {
      REQUIRE(machine.snapshots.empty());
      REQUIRE(machine.pins.blobs().empty());
    }
  }

  NameWorld names_;
  std::vector<Promised> versions_;  ///< oldest first, without the removed ones
  std::vector<std::string> all_contents_;
  /// Each node's directory for `get`, with the version that it got last.
  std::map<std::size_t, std::pair<Files, std::string>> directories_;
  std::string trace_;
  std::size_t publisher_ = 0;
  bool is_split_ = false;
};

void run_promise_histories(std::uint64_t first) {
  for (std::uint64_t seed = first; seed < first + 100; ++seed) {
    CAPTURE(seed);
    PromiseHistory(seed).run();
  }
}

}  // namespace

TEST_SUITE("control/promises") {
  TEST_CASE("private stays private, the last copy stays, a name never goes back: seeds from 1") {
    run_promise_histories(1);
  }
  TEST_CASE("private stays private, the last copy stays, a name never goes back: seeds from 101") {
    run_promise_histories(101);
  }
  TEST_CASE("private stays private, the last copy stays, a name never goes back: seeds from 201") {
    run_promise_histories(201);
  }
  TEST_CASE("private stays private, the last copy stays, a name never goes back: seeds from 301") {
    run_promise_histories(301);
  }
  TEST_CASE("private stays private, the last copy stays, a name never goes back: seeds from 401") {
    run_promise_histories(401);
  }
}
