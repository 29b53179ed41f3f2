// A xet store on the Hub port: tokens, plans and data, made from ordinary blobs.
// Design: docs/internals/xet.md.
#pragma once

#include "mirror/huggingface/hub_reply_driver.hpp"
#include "mirror/huggingface/unhashed_files_driver.hpp"
#include "mirror/huggingface/xet/xet_files_driver.hpp"
#include "mirror/huggingface/xet/xet_protocol.hpp"
#include "mirror/huggingface/xet/xet_terms_driver.hpp"

#include <string>
#include <vector>

namespace waggle::mirror {

/// For which files one client should use the store.
struct XetOffer {
  std::string url;          ///< of the Hub port as the client reaches it; empty: for none
  bool may_spread = false;  ///< its requests may reach several nodes
  bool is_outage = false;
  std::uint64_t file_bytes_min = 1;
};

/// All calls on the node's thread. The object must outlive its coroutines.
class XetStore {
 public:
  /// hf_xet needs about 20 ms to begin a file, so HTTP is faster for smaller ones.
  static constexpr std::uint64_t gainful_bytes_min = 8 * limits::MiB;

  struct Settings {
    bool is_enabled = true;
    bool hides_cache = false;            ///< huggingface.access is `challenge`
    std::vector<std::string> xet_hosts;  ///< huggingface.xet_hosts
    const KeyRing& keys;
    bool awaits_proof = false;      ///< transfer.early_bytes is `own`
    bool is_load_balanced = false;  ///< node.load_balanced
  };

  /// @param hub, unhashed  must outlive the object
  XetStore(const XetTerms::Deps& deps, HubClient& hub, UnhashedFiles& unhashed, Settings settings)
      : store_(deps.store),
        hub_(hub),
        unhashed_(unhashed),
        settings_(std::move(settings)),
        files_(deps.store, hub),
        terms_(deps) {}

  [[nodiscard]] XetOffer offer(const HttpRequest& request, const HubHandlerConfig& config,
                               bool is_outage) const;
  /// False where HTTP serves the file better. The store still serves a client that insists.
  [[nodiscard]] bool covers(const XetOffer& offer, const std::string& sha256,
                            std::uint64_t size) const;
  [[nodiscard]] XetFiles& files() { return files_; }

  /// Begins no response if the request is one for the Hub itself.
  boost::asio::awaitable<void> answer(HttpExchange* exchange, const HubHandlerConfig* config,
                                      XetRequest request);

 private:
  class Exchange;

  /// What offer() gives if xet is enabled.
  [[nodiscard]] XetOffer possible_offer(const HttpRequest& request, const HubHandlerConfig& config,
                                        bool is_outage) const;

  content::BlobStore& store_;
  HubClient& hub_;
  UnhashedFiles& unhashed_;
  Settings settings_;
  XetFiles files_;
  XetTerms terms_;
  SystemRandomSource random_;
};

}  // namespace waggle::mirror
