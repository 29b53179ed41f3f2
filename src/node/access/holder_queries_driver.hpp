// Asks a blob's holders for its provenance, and answers their questions.
#pragma once

#include "base/ids.hpp"
#include "base/prng.hpp"
#include "node/access/provenance_format.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>

namespace waggle::node {

class CoreLoop;
class ProvenanceStore;

/// All calls on the executor's thread. The object must outlive its coroutines.
class HolderQueries {
 public:
  /// @param core, store  must outlive the object
  HolderQueries(boost::asio::any_io_executor executor, CoreLoop& core, ProvenanceStore& store);

  /// Adds what holders know to the store, until `is_enough` holds after an answer, or up to 20
  /// holders have answered. Takes one round trip as a rule, and 1.6 s if all holders are silent.
  /// @param place_key  of the supplier that answers should name first
  boost::asio::awaitable<void> ask(Digest digest, std::string place_key,
                                   std::function<bool()> is_enough);

 private:
  struct Query;

  void answer(const NodeId& to, ProvenanceMessage question);
  void take_answer(const NodeId& from, const ProvenanceMessage& answer);
  void send(const NodeId& to, const ProvenanceMessage& message);
  /// Returns how many were asked.
  std::size_t ask_next_holders(const Query& query);

  boost::asio::any_io_executor executor_;
  CoreLoop& core_;
  ProvenanceStore& store_;
  Prng prng_;
  std::multimap<Digest, std::shared_ptr<Query>> queries_;
};

}  // namespace waggle::node
