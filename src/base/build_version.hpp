// Which build this is, for people. JSON fields and user agents have the plain WAGGLE_VERSION.
#pragma once

namespace waggle {

/// "0.5.0 (abcd1234)". The commit is "unknown" if the sources are neither a checkout nor from
/// `git archive`.
[[nodiscard]] const char* build_version();

}  // namespace waggle
