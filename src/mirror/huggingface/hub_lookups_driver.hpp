// Asks the Hub each question once: once for all callers on this node, and through SharedLookups
// once for the cluster. Waits out the Hub's pauses and repeats requests that fail.
#pragma once

#include "content/blob_store.hpp"
#include "content/shared_lookups.hpp"
#include "content/small_blobs_driver.hpp"
#include "mirror/huggingface/hub_endpoint_driver.hpp"

#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace waggle::mirror {

struct HubAnswer {
  HubRecord record;
  /// Set if this node has the bytes that `record.digest` names in memory.
  SharedText body;
  content::Source source = content::Source::upstream;
  bool is_last_known = false;  ///< it stands in for an answer that the Hub has not given
};

struct HubQuestion {
  std::string name;
  BlobOwner owner;                                         ///< of the answer's body
  std::string scope;                                       ///< of the caller whom `fetch` asks as
  std::string quota;                                       ///< see HubCaller::quota_of()
  Duration valid_for{};                                    ///< of an answer about content
  Duration wait_max = content::SharedLookups::usual_wait;  ///< for another node's answer
  Duration pause_max = Duration::max();                    ///< see HubCaller
  Demand demand;                                           ///< likewise
  /// The name does not hold the scope, so only a 200 is shared.
  bool is_for_all_scopes = false;
  /// Asks the Hub whatever the cluster knows.
  bool is_forced = false;
  std::function<boost::asio::awaitable<Result<HubAnswer>>()> fetch;
};

/// All calls on the node's thread. The object must outlive its coroutines.
class HubLookups {
 public:
  /// @param refusals_valid_for  of answers that are not about content
  /// @param endpoint, shared, store  must outlive the object
  HubLookups(HubEndpoint& endpoint, content::SharedLookups& shared, content::BlobStore& store,
             Duration refusals_valid_for)
      : endpoint_(endpoint),
        shared_(shared),
        store_(store),
        refusals_valid_for_(refusals_valid_for) {}

  /// The Hub's answer. It is a 429 if a pause outlasts `patience` or `pause_max`; the lookup goes
  /// on after a timeout, for later callers.
  [[nodiscard]] boost::asio::awaitable<Result<HubAnswer>> ask(HubQuestion question,
                                                              Duration patience);

  /// True if the last request of the last 30 s failed or was late.
  [[nodiscard]] bool is_hub_failing() const;
  /// When the Hub last answered this node, or another one in its place.
  [[nodiscard]] TimePoint answered_at() const { return answered_at_; }
  /// How long its recent answers took, at worst.
  [[nodiscard]] Duration answer_time() const { return answer_time_; }
  void note_answered();
  void note_failure();

 private:
  struct Flight;

  boost::asio::awaitable<void> run(std::shared_ptr<Flight> flight);
  /// nullopt after a 429: ask again.
  boost::asio::awaitable<std::optional<Result<HubAnswer>>> attempt(std::shared_ptr<Flight> flight);
  /// Keeps and shares what the Hub has just said. @return as attempt()
  boost::asio::awaitable<std::optional<Result<HubAnswer>>> adopt(std::shared_ptr<Flight> flight,
                                                                 Result<HubAnswer> answer);
  boost::asio::awaitable<Result<HubAnswer>> fetch_with_retries(std::shared_ptr<Flight> flight);
  void share(const HubQuestion& question, const Result<HubAnswer>& answer);

  HubEndpoint& endpoint_;
  content::SharedLookups& shared_;
  content::BlobStore& store_;
  Duration refusals_valid_for_;
  std::map<std::string, std::shared_ptr<Flight>> flights_;
  std::optional<TimePoint> failed_at_;
  TimePoint answered_at_{};
  Duration answer_time_{};
};

}  // namespace waggle::mirror
