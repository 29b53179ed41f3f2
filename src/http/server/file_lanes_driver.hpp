// Threads beside the node's own that give the same files again: connections which ask for one blob
// over and over are lent to them. Lazy image formats read this way, thousands of small ranges each.
// They also send the large pieces of any other response.
#pragma once

#include "base/limits.hpp"
#include "base/time.hpp"
#include "http/server/lasting_file.hpp"
#include "http/server/repeat_request.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace waggle::mirror {

/// BBR sends by timer; to a client on this machine that only costs time.
void send_unpaced_on_loopback(int socket);
inline constexpr std::uint64_t unpaced_bytes_min = 16 * limits::MiB;  ///< fewer are not worth it

/// True if a sendfile(2) that returned this, with the present errno, failed because of its file.
[[nodiscard]] bool is_file_failure(std::int64_t result);

/// An answer that is ready but for its sending.
struct LaneAnswer {
  std::string head;  ///< leaves before the bytes
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  /// If this is not 0, `frame_head` leaves before each further piece of so many bytes.
  std::uint64_t frame_bytes = 0;
  std::string frame_head{};
};

/// A connection, and what it may be given.
struct LaneLoan {
  int descriptor = -1;  ///< a non-blocking stream socket; the lender keeps it, and closes it after
  std::optional<LaneAnswer> first;  ///< sent at once, and not counted in LaneReturn::answers
  std::string target;               ///< of the requests that are answered then; empty: none
  std::string headers;              ///< of each answer: whole lines, without length and range
  std::string request_id;           ///< each answer has it with its number
  LastingFile file;
  Duration write_timeout{};  ///< a client that takes no byte for so long is given up
};

struct LaneReturn {
  std::string input;    ///< read, not answered: where the full parser goes on
  bool broken = false;  ///< in the middle of an answer, or nobody listens any more
  std::vector<RepeatedAnswers> answers;
  /// The bytes of the file that the last answer lacks, because they could not be read. Unless that
  /// was LaneLoan::first, `input` begins with its request.
  std::optional<ByteRange> unsent;
};

/// Contract: lend() and recall() from one thread; a loan's `done` runs on a lane, exactly once, but
/// for loans that are out when this object is destroyed: theirs never runs.
class FileLanes {
 public:
  /// A silent client returns: the lender has better means to wait.
  static constexpr Duration quiet_max = std::chrono::milliseconds(250);
  /// Then its blob counts as used, and is looked at anew.
  static constexpr Duration loan_time_max = std::chrono::seconds(1);

  /// @throws std::system_error  when the system has no descriptors or threads left
  explicit FileLanes(std::size_t threads);
  ~FileLanes();
  FileLanes(const FileLanes&) = delete;
  FileLanes& operator=(const FileLanes&) = delete;

  void lend(LaneLoan loan, std::function<void(LaneReturn)> done);
  /// All return as soon as they have the answer that they are being given; later loans at once.
  void recall();

 private:
  class Lane;
  std::vector<std::unique_ptr<Lane>> lanes_;
  std::size_t next_ = 0;
};

}  // namespace waggle::mirror
