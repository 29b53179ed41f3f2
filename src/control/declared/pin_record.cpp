// A record is JSON with the Pin's own field names.
#include "control/declared/pin_record.hpp"

#include "base/bytes.hpp"
#include "base/digest.hpp"
#include "base/text.hpp"
#include "control/engine/pin_owner.hpp"
#include "k8s/json_fields.hpp"

#include <fmt/format.h>

namespace waggle::node {
namespace {

constexpr std::string_view pin_label_domain = ".pin.waggle.dev/";

std::uint64_t hash64_of(std::string_view text) {
  return load_le<std::uint64_t>(sha256_of(as_bytes(text)).bytes());
}

nlohmann::json json_of_content(const PinContent& content) {
  return {{"source", content.source},
          {"withheld", content.withheld},
          {"include", content.include},
          {"exclude", content.exclude},
          {"secretName", content.secret_name}};
}

}  // namespace

PinKey PinKey::of(const nlohmann::json& pin) {
  return {k8s::metadata_in(pin, "namespace") + "/" + k8s::metadata_in(pin, "name") + "/" +
          k8s::metadata_in(pin, "uid")};
}

bool PinKey::is_preload() const { return text.starts_with(preload_key_prefix); }

std::string PinKey::name() const {
  std::string_view rest = text;
  mirror::take_until(rest, '/');
  return std::string(mirror::take_until(rest, '/'));
}

std::string PinKey::path() const {
  return "/apis/waggle.dev/v1alpha1/namespaces/" + namespace_name() + "/pins/" + name();
}

std::string PinKey::label() const {
  return namespace_name() + std::string(pin_label_domain) + name();
}

bool is_pin_label(std::string_view label) { return label.contains(pin_label_domain); }

std::string short_pin_version(std::string_view version) {
  constexpr std::size_t digits = 12;
  return std::string(version.substr(version.find(':') + 1, digits));
}

std::string PinContent::hash_of(std::string_view source) {
  return sha256_of(as_bytes(source)).hex();
}

std::uint64_t PinPlacement::rank_of(const PinKey& key, const std::string& node) {
  return hash64_of(key.text + " " + node);
}

std::uint64_t PinRecord::stamp() const {
  return hash64_of(key.text + " " + dump_json(json_of_content(content)) + " " + version +
                   (key.is_preload() ? std::to_string(generation) : ""));
}

std::string PinRecord::owner() const { return fmt::format("{}/{:016x}", key.text, stamp()); }

std::string PinRecord::encode() const {
  nlohmann::json fields = json_of_content(content);
  fields.update({{"nodeSelector", placement.selector.to_json()},
                 {"holders", placement.holders ? nlohmann::json(*placement.holders) : nullptr},
                 {"frozen", is_frozen},
                 {"labelNodes", placement.labels_nodes},
                 {"created", created},
                 {"version", version},
                 {"bytes", bytes},
                 {"generation", generation}});
  return dump_json(fields);
}

std::optional<PinRecord> PinRecord::decode(PinKey key, std::string_view text) {
  const nlohmann::json fields = parse_json(text);
  std::string problem;
  auto selector = k8s::LabelSelector::parse(k8s::field_in(fields, "nodeSelector"), problem);
  if (!selector || text_in(fields, "version").empty() || key.is_preload()) return std::nullopt;
  PinPlacement::Holders holders;
  if (const nlohmann::json& ranks = k8s::field_in(fields, "holders"); ranks.is_array()) {
    holders.emplace();
    for (const nlohmann::json& rank : ranks) {
      if (rank.is_number_unsigned()) holders->insert(rank.get<std::uint64_t>());
    }
  }
  return PinRecord{
      std::move(key),
      {text_in(fields, "source"), text_in(fields, "withheld"), k8s::texts_in(fields, "include"),
       k8s::texts_in(fields, "exclude"), text_in(fields, "secretName")},
      {*std::move(selector), std::move(holders), k8s::field_in(fields, "labelNodes") == true},
      text_in(fields, "created"),
      text_in(fields, "version"),
      k8s::count_in(fields, "bytes"),
      k8s::count_in(fields, "generation"),
      k8s::field_in(fields, "frozen") == true};
}

std::optional<WantedPins> read_preload(std::string_view list, std::uint64_t run) {
  const nlohmann::json entries = list.empty() ? nlohmann::json::array() : parse_json(list);
  if (!entries.is_array()) return std::nullopt;
  WantedPins wanted;
  for (const nlohmann::json& entry : entries) {
    const PinContent content{
        .source = entry.is_string() ? entry.get<std::string>() : text_in(entry, "name"),
        .include = k8s::texts_in(entry, "include"),
        .exclude = k8s::texts_in(entry, "exclude")};
    if (content.source.empty()) return std::nullopt;
    const PinKey key{fmt::format("{}{:016x}", preload_key_prefix,
                                 hash64_of(dump_json(json_of_content(content))))};
    wanted[key] =
        std::make_shared<PinRecord>(PinRecord{.key = key, .content = content, .generation = run});
  }
  return wanted;
}

}  // namespace waggle::node
