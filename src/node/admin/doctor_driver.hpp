// Gathers what the doctor judges (ops/doctor.hpp): looks at files and clocks, tries TCP to hints
// and lost members, pings each registry. Everything at once, a few seconds at most.
#pragma once

#include "http/client/upstream_driver.hpp"
#include "node/admin/doctor_questions.hpp"
#include "ops/doctor.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::node {

/// @param upstream  must outlive the coroutine, as the executor's context
boost::asio::awaitable<ops::DoctorFacts> examine(boost::asio::any_io_executor executor,
                                                 mirror::UpstreamDriver& upstream,
                                                 DoctorQuestions questions);

/// An HTTP date (IMF-fixdate) as seconds since 1970; nullopt for other text.
[[nodiscard]] std::optional<std::int64_t> parse_http_date(const std::string& text);

}  // namespace waggle::node
