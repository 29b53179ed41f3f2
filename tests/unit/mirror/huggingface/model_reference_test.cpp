// Spellings of a repository.
#include "mirror/huggingface/model_reference.hpp"

#include <doctest/doctest.h>

#include <initializer_list>
#include <string>
#include <utility>

namespace waggle::mirror {

TEST_SUITE("mirror/huggingface/model_reference") {
  TEST_CASE("every spelling names its repository, revision and path") {
    for (const auto& row : std::initializer_list<std::pair<const char*, ModelReference>>{
             {"hf:gpt2", {"models", "gpt2", "main", ""}},
             {" HF:Org/Model-1.5/\r\n", {"models", "Org/Model-1.5", "main", ""}},
             {"hf:o/m@feature/x", {"models", "o/m", "feature/x", ""}},
             {"hf:gpt2@refs%2Fpr%2F1", {"models", "gpt2", "refs/pr/1", ""}},
             {"hf:datasets/o/d@v1", {"datasets", "o/d", "v1", ""}},
             {"hf://spaces/o/s", {"spaces", "o/s", "main", ""}},
             {"hf://o/m/onnx/a b.onnx", {"models", "o/m", "main", "onnx/a b.onnx"}},
             {"hf://o/m@v1/onnx", {"models", "o/m", "v1", "onnx"}},
             {"hf://datasets/o/d@refs/convert/parquet/x",
              {"datasets", "o/d", "refs/convert/parquet", "x"}},
             {"https://huggingface.co/o/m?library=vllm#usage", {"models", "o/m", "main", ""}},
             {"hf.co/o/m.git", {"models", "o/m", "main", ""}},
             {"https://huggingface.co/gpt2/tree/v1", {"models", "gpt2", "v1", ""}},
             {"https://huggingface.co/o/tree", {"models", "o/tree", "main", ""}},
             {"https://huggingface.co/datasets/o/d/resolve/refs%2Fpr%2F2/a%20b.csv?download=true",
              {"datasets", "o/d", "refs/pr/2", "a b.csv"}}}) {
      CAPTURE(std::string(row.first));
      const auto parsed = ModelReference::parse(row.first);
      REQUIRE(parsed.has_value());
      CHECK(*parsed == row.second);
      const auto again = ModelReference::parse(parsed->to_string());
      CHECK((again && *again == row.second));
    }
  }

  TEST_CASE("names that could leave a directory, and other pages and hosts, are refused") {
    for (const std::string typed :
         {"hf:", "hf:..", "hf:../m", "hf:o/..", "hf:/etc/m", "hf:o/m\n/x", "hf:o\\m", "hf:a--b",
          "hf:o/m@", "hf:o/m@../x", "hf:o/m@%2E%2E%2Fx", "hf:o/m@/x", "hf:o/m@a%00b",
          "hf://o/m/../x", "https://huggingface.co/", "https://huggingface.co/o/m/discussions/1",
          "https://huggingface.co/o/m/blob/main/%2e%2e/x", "https://huggingface.co.example/o/m",
          "o/m"}) {
      CAPTURE(typed);
      CHECK_FALSE(ModelReference::parse(typed).has_value());
    }
  }

  TEST_CASE("routes are encoded as the Hub expects") {
    const ModelReference model{"datasets", "o/d", "refs/pr/1", ""};
    CHECK(model.info_route().target() == "/api/datasets/o/d/revision/refs%2Fpr%2F1");
    CHECK(model.tree_route("c").target() == "/api/datasets/o/d/tree/c?recursive=true");
    CHECK(model.file_route("c", "a b/50%#?.csv").target() ==
          "/datasets/o/d/resolve/c/a%20b/50%25%23%3F.csv");
  }
}

}  // namespace waggle::mirror
