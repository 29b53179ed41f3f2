// A shared access signature (SAS) as people copy it, and what is visibly wrong with one. A core.
// No message quotes its input. Source: Microsoft's "Create a service SAS", "Create an account SAS"
// and "Create a user delegation SAS".
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace waggle::mirror::s3 {

/// Undoes the escapes that HTML, XML and JSON have for `&`.
[[nodiscard]] std::string with_plain_ampersands(std::string text);
/// True if the query has a signature, no parameter twice, and no text that cannot belong to a SAS.
[[nodiscard]] bool is_one_sas(std::string_view query);
/// In Unix seconds; nullopt if the SAS does not tell.
[[nodiscard]] std::optional<std::int64_t> sas_expiry(std::string_view query);
/// Why Azure is going to refuse reads with the SAS, apart from its expiry; or empty.
[[nodiscard]] std::string sas_doubt(std::string_view query);

}  // namespace waggle::mirror::s3
