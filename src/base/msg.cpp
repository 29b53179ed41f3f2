// MessagePack encoding and decoding. @source github.com/msgpack/msgpack, spec.md, "Formats"
#include "base/msg.hpp"

namespace waggle {
namespace {

/// First bytes. Where a format has several widths, this is the narrowest; each next one doubles it.
namespace msg_format {
constexpr std::uint8_t fixmap = 0x80, fixarray = 0x90, fixstr = 0xa0, nil = 0xc0;
constexpr std::uint8_t false_value = 0xc2, true_value = 0xc3, bin8 = 0xc4, ext8 = 0xc7;
constexpr std::uint8_t float32 = 0xca, uint8 = 0xcc, int8 = 0xd0, fixext1 = 0xd4, str8 = 0xd9;
constexpr std::uint8_t array16 = 0xdc, map16 = 0xde, negative_fixint = 0xe0;
}  // namespace msg_format

/// Appends the narrowest format that holds `value`; `format` is the one of `width` bytes.
void put_msg_number(Bytes& out, std::uint8_t format, std::size_t width, std::uint64_t value) {
  for (; width < sizeof(value) && value >> (8 * width) != 0; width *= 2) ++format;
  out.push_back(std::byte{format});
  while (width-- > 0) out.push_back(static_cast<std::byte>(value >> (8 * width)));
}

enum class MsgType : std::uint8_t { nil, boolean, uint, str, bin, array, map, ext, other, invalid };

/// What a first byte says: the type, and the value or the width of the number that holds it.
/// The value of a str, bin, ext, array or map is its length.
struct MsgHead {
  MsgType type = MsgType::invalid;
  std::uint64_t value = 0;
  std::size_t width = 0;
  bool is_signed = false;
};

constexpr MsgHead msg_head_of(unsigned first) {
  using namespace msg_format;
  const auto doubled = [first](unsigned format, std::size_t narrowest) {
    return narrowest << (first - format);
  };
  if (first < fixmap) return {MsgType::uint, first};
  if (first < fixarray) return {MsgType::map, first - fixmap};
  if (first < fixstr) return {MsgType::array, first - fixarray};
  if (first < nil) return {MsgType::str, first - fixstr};
  if (first == nil) return {MsgType::nil};
  if (first < false_value) return {MsgType::invalid};
  if (first < bin8) return {MsgType::boolean, first - false_value};
  if (first < ext8) return {MsgType::bin, 0, doubled(bin8, 1)};
  if (first < float32) return {MsgType::ext, 0, doubled(ext8, 1)};
  if (first < uint8) return {MsgType::other, 0, doubled(float32, 4)};
  if (first < int8) return {MsgType::uint, 0, doubled(uint8, 1)};
  if (first < fixext1) return {MsgType::uint, 0, doubled(int8, 1), true};
  if (first < str8) return {MsgType::ext, doubled(fixext1, 1)};
  if (first < array16) return {MsgType::str, 0, doubled(str8, 1)};
  if (first < map16) return {MsgType::array, 0, doubled(array16, 2)};
  if (first < negative_fixint) return {MsgType::map, 0, doubled(map16, 2)};
  return {MsgType::other};
}

struct MsgItem {
  MsgType type = MsgType::invalid;
  std::uint64_t value = 0;  ///< as in MsgHead
  ByteView body{};          ///< of a str or bin
};

/// Takes one item off the front, without an array's elements; nullopt if the input ends in it.
std::optional<MsgItem> take_msg_item(ByteView& input) {
  if (input.empty()) return std::nullopt;
  const MsgHead head = msg_head_of(std::to_integer<unsigned>(input.front()));
  if (input.size() <= head.width) return std::nullopt;
  MsgItem item{head.type, head.value};
  for (const std::byte next : input.subspan(1, head.width)) {
    item.value = (item.value << 8U) | std::to_integer<std::uint64_t>(next);
  }
  if (head.is_signed && input[1] >= std::byte{0x80}) item.type = MsgType::other;
  input = input.subspan(1 + head.width);
  if (item.type == MsgType::ext) ++item.value;  // its type byte
  if (item.type == MsgType::str || item.type == MsgType::bin || item.type == MsgType::ext) {
    if (input.size() < item.value) return std::nullopt;
    item.body = input.first(item.value);
    input = input.subspan(item.value);
  }
  return item;
}

/// No format of ours has a map or an extension, so their limit is zero.
bool is_within(const MsgItem& item, const MsgLimits& limits, std::size_t depth) {
  switch (item.type) {
    case MsgType::str:
      return item.value <= limits.str_bytes;
    case MsgType::bin:
      return item.value <= limits.bin_bytes;
    case MsgType::array:
      return item.value <= limits.elements && depth <= limits.depth;
    case MsgType::map:
      return item.value == 0 && depth <= limits.depth;
    default:
      return item.type != MsgType::ext;
  }
}

/// Takes one item off the front with all that it contains, and returns its first fault.
// NOLINTNEXTLINE(misc-no-recursion): at most limits.depth levels
std::optional<BaseError> check_msg_item(ByteView& input, const MsgLimits& limits,
                                        std::size_t depth) {
  const auto item = take_msg_item(input);
  if (!item) return BaseError::truncated;
  if (item->type == MsgType::invalid) return BaseError::malformed;
  if (!is_within(*item, limits, depth)) return BaseError::limit_exceeded;
  for (std::uint64_t i = 0; item->type == MsgType::array && i < item->value; ++i) {
    if (const auto fault = check_msg_item(input, limits, depth + 1)) return fault;
  }
  return std::nullopt;
}

/// Takes the next item of checked input, and fails `reader` if it is not of that type.
MsgItem take_msg_item(ByteView& input, MsgType type, MsgReader& reader) {
  const MsgItem item = take_msg_item(input).value_or(MsgItem{});
  if (item.type == type) return item;
  reader.fail(BaseError::malformed);
  return {};
}

}  // namespace

MsgWriter& MsgWriter::array(std::size_t size) {
  if (size < msg_format::fixstr - msg_format::fixarray) {
    out_.push_back(static_cast<std::byte>(msg_format::fixarray + size));
  } else {
    put_msg_number(out_, msg_format::array16, 2, static_cast<std::uint32_t>(size));
  }
  return *this;
}
MsgWriter& MsgWriter::uint(std::uint64_t value) {
  if (value < msg_format::fixmap) {
    out_.push_back(static_cast<std::byte>(value));
  } else {
    put_msg_number(out_, msg_format::uint8, 1, value);
  }
  return *this;
}
MsgWriter& MsgWriter::boolean(bool value) {
  out_.push_back(std::byte{value ? msg_format::true_value : msg_format::false_value});
  return *this;
}
MsgWriter& MsgWriter::nil() {
  out_.push_back(std::byte{msg_format::nil});
  return *this;
}
MsgWriter& MsgWriter::str(std::string_view value) {
  if (value.size() < msg_format::nil - msg_format::fixstr) {
    out_.push_back(static_cast<std::byte>(msg_format::fixstr + value.size()));
  } else {
    put_msg_number(out_, msg_format::str8, 1, static_cast<std::uint32_t>(value.size()));
  }
  append(out_, as_bytes(value));
  return *this;
}
MsgWriter& MsgWriter::bin(ByteView value) {
  put_msg_number(out_, msg_format::bin8, 1, static_cast<std::uint32_t>(value.size()));
  append(out_, value);
  return *this;
}

MsgReader MsgReader::parse(ByteView input, const MsgLimits& limits) {
  MsgReader reader;
  ByteView rest = input;
  if (const auto fault = check_msg_item(rest, limits, 1)) reader.fail(*fault);
  if (!rest.empty()) reader.fail(BaseError::malformed);
  if (!reader.ok()) return reader;
  reader.remaining_ = take_msg_item(input, MsgType::array, reader).value;
  reader.rest_ = input;
  return reader;
}

bool MsgReader::begin_element() {
  if (remaining_ == 0) fail(BaseError::truncated);
  if (ok()) --remaining_;
  return ok();
}

std::uint64_t MsgReader::uint(std::uint64_t max) {
  const std::uint64_t value =
      begin_element() ? take_msg_item(rest_, MsgType::uint, *this).value : 0;
  if (value <= max) return value;
  fail(BaseError::limit_exceeded);
  return 0;
}

bool MsgReader::boolean() {
  return begin_element() && take_msg_item(rest_, MsgType::boolean, *this).value != 0;
}

bool MsgReader::next_is_nil() {
  if (!ok() || remaining_ == 0 || rest_.front() != std::byte{msg_format::nil}) return false;
  rest_ = rest_.subspan(1);
  return begin_element();
}

std::string_view MsgReader::str() {
  return as_text(begin_element() ? take_msg_item(rest_, MsgType::str, *this).body : ByteView{});
}

ByteView MsgReader::bin() {
  return begin_element() ? take_msg_item(rest_, MsgType::bin, *this).body : ByteView{};
}

MsgReader MsgReader::array() {
  MsgReader child;
  if (begin_element()) child.remaining_ = take_msg_item(rest_, MsgType::array, *this).value;
  if (!ok()) child.fail(BaseError::malformed);
  child.rest_ = rest_;
  for (std::uint64_t to_skip = child.remaining_; to_skip > 0; --to_skip) {
    const MsgItem item = take_msg_item(rest_).value_or(MsgItem{});
    if (item.type == MsgType::array) to_skip += item.value;
  }
  return child;
}

}  // namespace waggle
