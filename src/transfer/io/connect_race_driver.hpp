// Connects to whichever address of a peer answers, with a head start for the preferred ones, as in
// RFC 8305 ("Happy Eyeballs").
#pragma once

#include "transfer/io/session_path.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/system/result.hpp>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace waggle::transfer {

/// Owned by a shared_ptr. All calls on the executor's thread.
class ConnectRace : public std::enable_shared_from_this<ConnectRace> {
 public:
  struct Winner {
    boost::asio::ip::tcp::socket socket;
    Endpoint address;
  };

  using AddressSource = std::function<std::vector<Endpoint>()>;

  /// @param advertised  may be empty. An address that appears in it during the race is tried at
  /// once, because the peer has probably left the others.
  ConnectRace(const boost::asio::any_io_executor& executor, DialPlan plan,
              AddressSource advertised = {});

  /// Once. Fails with the last address's error, or with TransferError::unreachable after the
  /// plan's timeout or cancel().
  boost::asio::awaitable<boost::system::result<Winner>> run();
  void cancel();

 private:
  void try_next();
  /// @param known  gets the new addresses too @return true if there is one
  bool add_new_addresses(std::vector<Endpoint>& known);
  void attempt_ended(std::size_t index, boost::system::error_code error);

  DialPlan plan_;
  AddressSource advertised_;
  std::deque<boost::asio::ip::tcp::socket> sockets_;  ///< one for each address tried so far
  boost::asio::steady_timer wake_;
  std::size_t failures_ = 0;
  boost::system::error_code last_error_;
  std::optional<std::size_t> winner_;
  bool is_over_ = false;
};

}  // namespace waggle::transfer
