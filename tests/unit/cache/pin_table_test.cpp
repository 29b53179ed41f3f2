// Pins by image, their files, and pins that name no image.
#include "cache/pin_table.hpp"

#include <doctest/doctest.h>

using namespace waggle;
using namespace waggle::cache;

namespace {

Digest named(std::string_view name) { return sha256_of(as_bytes(name)); }

PinTable::Filter with_root(std::string_view name) {
  return [root = named(name)](const ImagePin& image) { return image.root == root; };
}

}  // namespace

TEST_SUITE("cache/pin_table") {
  TEST_CASE("a shared blob stays pinned until its last image is unpinned") {
    PinTable pins;
    for (const char* image : {"a", "b"}) {
      for (const char* blob : {image, "shared"}) pins.add({named(image), image}, named(blob));
    }
    CHECK(pins.take_changed().size() == 3);
    CHECK(pins.remove(with_root("a")));
    CHECK(pins.take_changed() == std::set{named("a"), named("shared")});
    CHECK_FALSE(pins.remove(with_root("a")));
    CHECK_FALSE(pins.is_pinned(named("a")));
    CHECK(pins.is_pinned(named("shared")));
    CHECK(pins.remove(with_root("b")));
    CHECK(pins.blobs().empty());
  }

  TEST_CASE("owners and commands end only their own pins, also after a restart") {
    const ImagePin image{named("a"), "registry.test/a@" + named("a").to_string()};
    PinTable written;
    for (const char* owner : {"", "ml/a/1/f", "ml/b/2/f"}) written.add(image, named("blob"), owner);
    written.add(image, named("other"), "ml/b/2/f");
    PinTable pins;
    for (const Digest& blob : written.blobs()) pins.load(blob, written.text_of(blob));
    CHECK(pins.holders_of(image, {named("blob")}).size() == 3);
    CHECK(pins.holders_of(image, pins.blobs()) == std::set<std::string>{"ml/b/2/f"});
    CHECK(pins.remove(with_root("a")));
    CHECK_FALSE(pins.remove(with_root("a")));
    pins.remove_blob(named("blob"));
    CHECK(pins.remove(with_root("a"), "ml/b/2/f"));
    CHECK(pins.owners() == std::map<std::string, ImagePin>{{"ml/a/1/f", image}});
    CHECK(pins.text_of(named("blob")) ==
          named("a").to_string() + " " + image.name + "\tml/a/1/f\n");
    CHECK(pins.remove(with_root("a"), "ml/a/1/f"));
    CHECK(pins.blobs().empty());
  }

  TEST_CASE("a pin file has a line per image, and a damaged one still pins its blob") {
    const std::string line = named("a").to_string() + " docker.io/library/a:v1\n";
    for (const std::string& text : {std::string(), line, "-\n" + line}) {
      PinTable pins;
      pins.load(named("blob"), text);
      CHECK(pins.text_of(named("blob")) == text);
    }
    for (std::size_t size = 0; size < line.size(); ++size) {
      PinTable pins;
      pins.load(named("blob"), line.substr(0, size));
      CHECK(pins.has_bare_pins());
      CHECK(pins.images_of(named("blob")).empty());
    }
  }

  TEST_CASE("a second line with a version marks its pin as fixed, and ends with it") {
    const std::string root = named("a").to_string();
    const std::string text = root + " waggle://a\n" + root + " waggle://a@" + root + "\n";
    PinTable pins;
    pins.load(named("blob"), text);
    CHECK(pins.images().size() == 1);
    CHECK(pins.is_fixed({named("a"), "waggle://a"}, named("blob")));
    CHECK(pins.text_of(named("blob")) == text);
    pins.add({named("b"), "waggle://b"}, named("blob"));
    CHECK(pins.remove(with_root("a")));
    CHECK(pins.text_of(named("blob")) == named("b").to_string() + " waggle://b\n");
  }

  TEST_CASE("bare pins are grouped into images by their manifests") {
    std::map<Digest, std::vector<Digest>> references{
        {named("index"), {named("a"), named("another platform")}},
        {named("a"), {named("own"), named("shared")}},
        {named("b"), {named("shared")}}};
    PinTable pins;
    for (const char* blob : {"index", "a", "b", "own", "shared", "stray"})
      pins.load(named(blob), "");
    pins.group_bare_pins([&](const Digest& blob) { return references[blob]; });
    CHECK_FALSE(pins.is_pinned(named("another platform")));
    CHECK_FALSE(pins.remove(with_root("a")));
    CHECK(pins.remove(with_root("index")));
    CHECK_FALSE(pins.is_pinned(named("own")));
    CHECK(pins.is_pinned(named("shared")));
    CHECK(pins.remove(with_root("b")));
    CHECK(pins.blobs() == std::vector{named("stray")});
    pins.remove_bare(named("stray"));
    CHECK(pins.blobs().empty());
  }
}
