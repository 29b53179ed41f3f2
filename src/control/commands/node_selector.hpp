// Which nodes a command is for: name globs, Slurm's host lists, zone=X and label=K=V, joined by
// commas.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace waggle::node {

/// Terms about the same thing (the name, the zone, or one label) are alternatives, and terms about
/// different things must all hold: "gpu-*,cpu-1,zone=a" is those of the named nodes in zone a.
class NodeSelector {
 public:
  /// @param problem  set if the result is nullopt
  [[nodiscard]] static std::optional<NodeSelector> parse(std::string_view text,
                                                         std::string& problem);

  /// Judges what every member knows of a node.
  [[nodiscard]] bool matches_member(std::string_view name, std::string_view zone) const;
  /// Judges what only the node itself knows.
  [[nodiscard]] bool matches_labels(const std::map<std::string, std::string>& labels) const;
  /// A selector of the label terms alone; empty if there are none.
  [[nodiscard]] std::string label_terms() const;
  /// The name terms without a wildcard.
  [[nodiscard]] std::vector<std::string> exact_names() const;
  /// Says where a pattern is read as a glob, and Slurm would mean other nodes; else empty.
  [[nodiscard]] std::string warning(const std::vector<std::string>& members) const;

 private:
  /// @return the problem, or empty
  std::string add_name(std::string_view term);

  /// The globs that are host lists too, with the names that those have.
  std::map<std::string, std::vector<std::string>> ambiguous_;
  std::set<std::string> names_;
  std::set<std::string, std::less<>> zones_;
  std::map<std::string, std::set<std::string>> labels_;
};

}  // namespace waggle::node
