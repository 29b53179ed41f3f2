// Seeded histories of names. The records, their replication and all rules are the daemon's cores.
// The content index is exact within a side of a partition, and its cache of names loses everything
// in a flood.
#pragma once

#include "control/sources/publications/publication_history.hpp"
#include "node/names/pin_records.hpp"
#include "unit/table/object_world.hpp"

namespace waggle::node::test {

class NameWorld {
 public:
  struct Copy {
    PublishedVersion version;
    bool is_pinned = false;
  };
  /// What a machine has besides its table.
  struct Disk {
    std::map<std::string, std::vector<Copy>> copies;  ///< by name
    std::map<std::string, PublishedVersion> indexed;
    PinRecords::Pins pins;
  };

  explicit NameWorld(std::uint64_t seed, std::size_t nodes = 3)
      : world({.nodes = nodes, .seed = seed, .table = NameRecords::configure({})}) {}

  objects::test::World world;
  std::map<std::size_t, Disk> disks;

  [[nodiscard]] bool is_ready(std::size_t at) {
    return world.node(at).is_up() && world.node(at).core().is_synced();
  }
  /// The running nodes on its side, with itself.
  [[nodiscard]] std::vector<std::size_t> side_of(std::size_t at) {
    std::vector<std::size_t> nodes;
    for (std::size_t i = 0; i < world.nodes().size(); ++i) {
      if (world.node(i).is_up() && world.node(i).side == world.node(at).side) nodes.push_back(i);
    }
    return nodes;
  }
  [[nodiscard]] bool is_held(std::size_t at, const Digest& root) {
    return std::ranges::any_of(side_of(at), [&](std::size_t other) {
      return std::ranges::any_of(disks[other].pins,
                                 [&](const auto& pin) { return pin.second.root.digest == root; }) ||
             std::ranges::any_of(disks[other].copies, [&](const auto& name) {
               return std::ranges::any_of(name.second, [&](const Copy& copy) {
                 return copy.version.publication.manifest.digest == root;
               });
             });
    });
  }
  [[nodiscard]] NameRecords records(std::size_t at) {
    return NameRecords(world.node(at).core().table());
  }
  [[nodiscard]] PublicationHistory history(std::size_t at, const std::string& name) {
    std::vector<PublishedVersion> indexed;
    if (disks[at].indexed.contains(name)) indexed.push_back(disks[at].indexed.at(name));
    return {records(at), name, [this, at](const Digest& root) { return is_held(at, root); },
            indexed};
  }
  [[nodiscard]] std::uint64_t now_ms(std::size_t at) {
    std::uint64_t time = 0;
    world.node(at).input(
        [&](objects::TableCore& core, TimePoint now) { time = core.agreed_ms(now); });
    return time;
  }

  void write(std::size_t at, const NameChanges& changes) {
    bool is_done = false;
    world.node(at).input([&](objects::TableCore& core, TimePoint now) {
      NameRecords::write(core, now, changes, [&](const auto& failure) { is_done = !failure; });
    });
    world.run_until([&] { return is_done; }, std::chrono::seconds(30));
    WAGGLE_ASSERT(is_done);
  }

  [[nodiscard]] PublishedVersion new_version() {
    const Digest digest = sha256_of(as_bytes(std::to_string(++version_count_)));
    return {.publication = {{digest, 1}}, .version = digest.to_string(), .keep = 2};
  }

  /// nullopt if it is refused.
  std::optional<PublishedVersion> publish(std::size_t at, const std::string& name,
                                          std::uint32_t user, std::uint64_t ttl_ms = 0) {
    PublishedVersion next = new_version();
    next.publisher = world.node(at).id();
    next.pins_end_ms = ttl_ms == 0 ? 0 : now_ms(at) + ttl_ms;
    if (!history(at, name).admit(next, {user, false, true}, std::nullopt, now_ms(at)).empty())
      return std::nullopt;
    disks[at].copies[name].push_back({next, true});
    for (const std::size_t other : side_of(at)) disks[other].indexed[name] = {next.publication};
    write(at, history(at, name).record(next));
    return next;
  }

  /// As `rm --all`.
  void remove(std::size_t at, const std::string& name, const std::string& version) {
    const NameChanges removal = history(at, name).remove(version, std::nullopt, now_ms(at));
    for (const std::size_t other : side_of(at))
      std::erase_if(disks[other].copies[name],
                    [&](const Copy& copy) { return copy.version.version.starts_with(version); });
    write(at, removal);
    write(at, history(at, name).forget(version, is_live(at)));
  }

  [[nodiscard]] std::optional<PublishedVersion> resolve(std::size_t at, const std::string& name) {
    const auto versions = history(at, name).versions();
    if (versions.empty()) return std::nullopt;
    content::VersionChoice choice(versions.size());
    while (const auto index = choice.next())
      choice.tell(is_held(at, versions[*index].publication.manifest.digest)
                      ? content::Holding::whole
                      : content::Holding::lacking);
    return choice.is_whole() ? std::optional(versions[choice.chosen()]) : std::nullopt;
  }

  void pin_tag(std::size_t at, const Digest& root) {
    disks[at].pins = {{"tag", {{root, 1, ""}, now_ms(at)}}};
    write(at, {pins(at).pin("tag", {root, 1, ""}, now_ms(at))});
  }
  [[nodiscard]] std::optional<Digest> resolve_tag(std::size_t at) {
    const auto pin = content::last_pin_of(content::in_order(pins(at).of("tag")),
                                          [&](const Digest& root) { return is_held(at, root); });
    return pin ? std::optional(pin->root.digest) : std::nullopt;
  }

  void upkeep(std::size_t at) {
    NameChanges changes = pins(at).reconcile(disks[at].pins, is_live(at));
    for (auto& [name, copies] : disks[at].copies) {
      const PublicationHistory known = history(at, name);
      std::erase_if(copies, [&](const Copy& copy) { return known.is_gone(copy.version); });
      std::ranges::sort(copies, std::greater(),
                        [](const Copy& copy) { return copy.version.publication.sequence; });
      for (Copy& copy : copies) {
        if (known.have_pins_ended(copy.version, now_ms(at)) || known.is_outdated(copy.version))
          copy.is_pinned = false;
        std::ranges::copy(known.adopt(copy.version, &copy == copies.data()),
                          std::back_inserter(changes));
      }
    }
    write(at, changes);
  }

  void crash(std::size_t at) {
    pins_.erase(at);
    if (world.node(at).is_up()) world.node(at).crash();
  }

 private:
  [[nodiscard]] PinRecords& pins(std::size_t at) {
    return pins_.try_emplace(at, records(at), world.node(at).id()).first->second;
  }
  [[nodiscard]] std::function<bool(const NodeId&)> is_live(std::size_t at) {
    return [this, at](const NodeId& id) {
      return std::ranges::any_of(side_of(at),
                                 [&](std::size_t other) { return world.node(other).id() == id; });
    };
  }

  std::map<std::size_t, PinRecords> pins_;
  std::uint64_t version_count_ = 0;
};

}  // namespace waggle::node::test
