// Staging and publishing in a real directory. The hashes of "hello\n" are from `git hash-object`
// and `sha256sum`.
#include "trees/tree_writer_driver.hpp"

#include "base/io/read_file_driver.hpp"
#include "unit/node/temporary_directory.hpp"

#include <doctest/doctest.h>
#include <fcntl.h>
#include <sys/stat.h>

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <vector>
#include "base/blob_layout.hpp"
#include "base/crypto/sha256.hpp"
#include "trees/blob_files_driver.hpp"
#include "trees/file_error.hpp"

namespace waggle::mirror {
namespace {

namespace fs = std::filesystem;

struct SnapshotFixture : testing::TemporaryDirectory {
  const std::vector<TreeFile> files = {
      {"config.json", 6, "ce013625030ba8dba906f756967f9e9ca394464a"},
      {"sub/weights", 6, "5891b5b522d5df086d0ff0b110fbd9d21bb4fc7163af34d08286a2e846f6be03"}};
  const std::string target = path + "/model";

  [[nodiscard]] TreeWriter open() const {
    auto directory = TreeWriter::open(target);
    REQUIRE(directory.has_value());
    return std::move(*directory);
  }

  static FileResult<void> write(const TreeWriter& directory, const TreeFile& file,
                                const std::string& text) {
    auto writer = directory.begin(file);
    REQUIRE(writer.has_value());
    const auto appended = writer->append(as_bytes(text));
    return appended ? writer->finish() : appended;
  }

  static bool has(const TreeWriter& directory, const TreeFile& file) {
    const auto state = directory.has(file);
    REQUIRE(state.has_value());
    return *state == TreeWriter::State::present;
  }

  static std::string text_of(const std::string& file) { return read_file(file, 100).value(); }
  static auto count_in(const std::string& directory) {
    return std::distance(fs::directory_iterator(directory), fs::directory_iterator());
  }
};

}  // namespace

TEST_SUITE("trees/tree_writer") {
  TEST_CASE_FIXTURE(SnapshotFixture, "a bundle becomes its files, however its bytes are cut") {
    const ByteView bundle = as_bytes("..hello\n..hello\n");
    const std::vector<TreeFile> wanted{files[0], files[1], {"twin", 6, files[1].hash}};
    for (std::size_t cut = 0; cut <= bundle.size(); ++cut) {
      fs::remove_all(target);
      TreeWriter writer = open();
      auto blob = BlobFiles::open(
          writer, {{wanted[1], 10, false}, {wanted[0], 2, false}, {wanted[2], 10, false}});
      REQUIRE((blob && blob->write(bundle.first(cut)) && blob->write(bundle.subspan(cut)) &&
               blob->is_complete() && writer.publish(wanted)));
      for (const TreeFile& file : wanted) CHECK(text_of(target + "/" + file.path) == "hello\n");
    }
  }

  TEST_CASE_FIXTURE(SnapshotFixture,
                    "a list of midstates neither hides damage nor condemns a sound file") {
    const std::string sound(4 * limits::MiB + 5, 'x');
    const TreeFile file{"file", sound.size(), sha256_of(as_bytes(sound)).hex()};
    const std::uint64_t chunk = BlobLayout(file.size).chunk_bytes();
    REQUIRE(chunk < file.size);
    fs::create_directory(path + "/midstates");
    const auto passes = [&](const std::string& content, const std::string& listed) {
      std::string list;
      for (Sha256 hash; hash.length() + chunk < file.size; list += as_text(hash.midstate().bytes))
        hash.update(as_bytes(listed).subspan(hash.length(), chunk));
      std::ofstream(path + "/midstates/" + file.hash) << "head" << list << "checksum";
      std::ofstream(target) << content;
      return has_hash(Descriptor(::open(target.c_str(), O_RDONLY)).get(), file, {path});
    };
    for (const std::uint64_t at : {std::uint64_t{0}, chunk + 1, file.size - 1}) {
      const std::string damaged = std::string(sound).replace(at, 1, "y");
      CHECK_FALSE(passes(damaged, sound));
      CHECK_FALSE(passes(damaged, damaged));
      CHECK(passes(sound, damaged));
    }
  }

  TEST_CASE_FIXTURE(SnapshotFixture,
                    "a second run resumes, and the target appears only at its end") {
    {
      const TreeWriter first = open();
      REQUIRE(write(first, files[0], "hello\n").has_value());
      REQUIRE(write(first, {"other", 6, files[0].hash}, "hello\n").has_value());
      REQUIRE(first.begin(files[1])->append(as_bytes("hel")).has_value());
    }
    TreeWriter second = open();
    CHECK(has(second, files[0]));
    CHECK_FALSE(has(second, files[1]));
    CHECK(second.begin(files[1])->size() == 3);
    REQUIRE(write(second, files[1], "lo\n").has_value());
    CHECK_FALSE(fs::exists(target));
    REQUIRE(second.publish(files).has_value());
    CHECK(text_of(target + "/sub/weights") == "hello\n");
    CHECK(count_in(target) == 2);
    CHECK(count_in(path) == 1);
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "wrong bytes are dropped and cannot be published") {
    TreeWriter directory = open();
    for (const TreeFile& file : files) {
      for (const char* text : {"hallo\n", "hello", "hello\n\n"}) {
        CHECK(write(directory, file, text).error().is_corrupt);
        CHECK(directory.begin(file)->size() == 0);
      }
    }
    CHECK_FALSE(directory.publish(files).has_value());
    CHECK_FALSE(fs::exists(target));
  }

  TEST_CASE_FIXTURE(SnapshotFixture,
                    "an existing target keeps its other files and its right ones") {
    fs::create_directories(target + "/sub");
    std::ofstream(target + "/config.json") << "hello\n";
    std::ofstream(target + "/sub/weights") << "hallo\n";
    std::ofstream(target + "/sub/notes") << "mine";
    TreeWriter directory = open();
    CHECK(has(directory, files[0]));
    CHECK_FALSE(has(directory, files[1]));
    const Descriptor source(::open((target + "/config.json").c_str(), O_RDONLY));
    REQUIRE(directory.copy(files[1], source.get()).has_value());
    REQUIRE(directory.publish(files).has_value());
    CHECK(text_of(target + "/sub/weights") == "hello\n");
    CHECK(fs::hard_link_count(target + "/sub/weights") == 1);
    CHECK(text_of(target + "/sub/notes") == "mine");
    CHECK(count_in(target) == 2);
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "an edit right after a large file was written is noticed") {
    const TreeFile zeros{"zeros", 64 * 1024 * 1024,
                         "3b6a07d0d404fab4e23b6d34bc6696a6a312dd92821332385e5af7c01c421351"};
    TreeWriter directory = open();
    REQUIRE(write(directory, zeros, std::string(zeros.size, '\0')).has_value());
    REQUIRE(directory.publish({&zeros, 1}).has_value());
    CHECK(has(open(), zeros));
    std::fstream(target + "/zeros") << "x";
    CHECK_FALSE(has(open(), zeros));
  }

  TEST_CASE_FIXTURE(SnapshotFixture, "no link is followed, and no special file is replaced") {
    fs::create_directories(path + "/outside");
    fs::create_directories(target);
    std::ofstream(path + "/outside/file") << "mine";
    fs::create_directory_symlink(path + "/outside", target + "/sub");
    fs::create_symlink(path + "/outside/file", target + "/config.json");
    REQUIRE(::mkfifo((target + "/pipe").c_str(), 0600) == 0);
    for (const char* relative : {"model/sub", "model/sub/new", "../x", "/x"})
      CHECK_FALSE(TreeWriter::open_below(path, relative).has_value());

    TreeWriter directory = open();
    for (const char* name : {"sub/weights", "pipe", "../x", ".waggle-partial/x"})
      CHECK_FALSE(directory.has({name, 6, files[0].hash}).has_value());
    for (const TreeFile& file : files) REQUIRE(write(directory, file, "hello\n").has_value());
    CHECK_FALSE(directory.publish(files).has_value());
    CHECK(text_of(target + "/config.json") == "hello\n");
    CHECK(text_of(path + "/outside/file") == "mine");
    CHECK(count_in(path + "/outside") == 1);
  }

  TEST_CASE_FIXTURE(SnapshotFixture,
                    "a second writer waits for the first, and then finds its files") {
    TreeWriter first = open();
    TreeOptions options;
    options.on_wait = [&] {
      for (const TreeFile& file : files) CHECK(write(first, file, "hello\n").has_value());
      CHECK(first.publish(files).has_value());
    };
    const auto second = TreeWriter::open(target, options);
    REQUIRE(second.has_value());
    CHECK(has(*second, files[1]));
  }
}

}  // namespace waggle::mirror
