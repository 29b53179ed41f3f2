// The options of `waggle get`, and one function for each kind of argument.
#pragma once

#include "base/digest.hpp"
#include "cli/verb.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "naming/object_reference.hpp"
#include "trees/file_error.hpp"
#include "trees/file_filter.hpp"

#include <string>

namespace waggle::cli {

struct GetOptions {
  std::string what;
  std::string output;  ///< empty: the Hugging Face cache, or a name in this directory
  mirror::FileFilter filter;
  std::string endpoint;  ///< of the mirror; empty: found by find_local_node
  std::string data_dir;  ///< of waggled; empty: found by find_local_node
  unsigned jobs = 8;     ///< files at once
};

/// Each prints the path of the result, or JSON, and leaves the reason of a failure to the caller.
[[nodiscard]] mirror::FileResult<void> get_model(const Options& options, const GetOptions& get,
                                                 const mirror::ModelReference& model);
[[nodiscard]] mirror::FileResult<void> get_blob(const Options& options, const GetOptions& get,
                                                const Digest& digest);
/// With the output "-" it prints the object instead.
[[nodiscard]] mirror::FileResult<void> get_objects(const Options& options, const GetOptions& get,
                                                   const mirror::ObjectReference& objects);
/// Reports its own failures. @return the exit code
[[nodiscard]] int get_publication(const Options& options, const GetOptions& get);

}  // namespace waggle::cli
