// Collects the facts for `waggle explain`. It reads manifests and file lists, never their content.
#pragma once

#include "control/explain/explanation.hpp"

#include <boost/asio/awaitable.hpp>

#include <string>

namespace waggle::node {

class ContentPath;
class CoreLoop;
struct Config;

/// All must outlive the coroutine.
struct ExplainDeps {
  const Config& config;
  CoreLoop& core;
  ContentPath& content;
};

struct ExplainRequest {
  std::string what;               ///< as `waggle warm` takes it, or a digest
  bool may_ask_upstream = false;  ///< for metadata
  bool is_local = false;          ///< the caller may see what the node's Hub token has fetched
};

struct ExplainResult {
  std::string problem{};  ///< why `what` names nothing; otherwise empty
  Explanation explanation{};
};

/// Ends within about 4 s, whatever upstream and the peers do.
[[nodiscard]] boost::asio::awaitable<ExplainResult> explain_content(ExplainDeps deps,
                                                                    ExplainRequest request);

}  // namespace waggle::node
