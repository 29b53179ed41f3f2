// The one place that includes msgpack-c; its exceptions end here.
#include "base/msg.hpp"

#include <msgpack.hpp>

namespace waggle {
namespace {

struct Sink {
  Bytes& out;
  void write(const char* data, std::size_t size) { append(out, as_bytes({data, size})); }
};

msgpack::packer<Sink> packer(Sink& sink) { return msgpack::packer<Sink>(sink); }

}  // namespace

MsgWriter& MsgWriter::array(std::size_t size) {
  Sink sink{out_};
  packer(sink).pack_array(static_cast<std::uint32_t>(size));
  return *this;
}
MsgWriter& MsgWriter::uint(std::uint64_t value) {
  Sink sink{out_};
  packer(sink).pack_uint64(value);
  return *this;
}
MsgWriter& MsgWriter::boolean(bool value) {
  Sink sink{out_};
  if (value) {
    packer(sink).pack_true();
  } else {
    packer(sink).pack_false();
  }
  return *this;
}
MsgWriter& MsgWriter::nil() {
  Sink sink{out_};
  packer(sink).pack_nil();
  return *this;
}
MsgWriter& MsgWriter::str(std::string_view value) {
  Sink sink{out_};
  packer(sink)
      .pack_str(static_cast<std::uint32_t>(value.size()))
      .pack_str_body(value.data(), static_cast<std::uint32_t>(value.size()));
  return *this;
}
MsgWriter& MsgWriter::bin(ByteView value) {
  Sink sink{out_};
  packer(sink)
      .pack_bin(static_cast<std::uint32_t>(value.size()))
      .pack_bin_body(as_text(value).data(), static_cast<std::uint32_t>(value.size()));
  return *this;
}

struct MsgReader::Document {
  /// Enough for most messages. The default of 8 KiB is too large for the allocator's fast path.
  static constexpr std::size_t zone_bytes = 960;
  msgpack::zone zone{zone_bytes};
  msgpack::object root;
};

MsgReader MsgReader::parse(ByteView input, const MsgLimits& limits) {
  MsgReader reader;
  auto document = std::make_shared<Document>();
  const msgpack::unpack_limit unpack_limit(limits.elements, 0, limits.str_bytes, limits.bin_bytes,
                                           0, limits.depth);
  try {
    std::size_t offset = 0;
    bool referenced = false;
    // Strings and bins point into `input` instead of being copied into the zone.
    document->root = msgpack::unpack(
        document->zone, as_text(input).data(), input.size(), offset, referenced,
        [](msgpack::type::object_type, std::size_t, void*) { return true; }, nullptr, unpack_limit);
    if (offset != input.size() || document->root.type != msgpack::type::ARRAY) {
      reader.fail(BaseError::malformed);
      return reader;
    }
  } catch (const msgpack::insufficient_bytes&) {
    reader.fail(BaseError::truncated);
    return reader;
  } catch (const msgpack::size_overflow&) {
    reader.fail(BaseError::limit_exceeded);
    return reader;
  } catch (const msgpack::unpack_error&) {
    reader.fail(BaseError::malformed);
    return reader;
  }
  reader.elements_ = document->root.via.array.ptr;
  reader.size_ = document->root.via.array.size;
  reader.document_ = std::move(document);
  return reader;
}

const void* MsgReader::element(int type) {
  if (error_) return nullptr;
  if (next_ >= size_) {
    fail(BaseError::truncated);
    return nullptr;
  }
  const auto* object = static_cast<const msgpack::object*>(elements_) + next_++;
  if (object->type == type) return object;
  fail(BaseError::malformed);
  return nullptr;
}

std::uint64_t MsgReader::uint(std::uint64_t max) {
  const auto* object =
      static_cast<const msgpack::object*>(element(msgpack::type::POSITIVE_INTEGER));
  if (object == nullptr) return 0;
  if (object->via.u64 > max) {
    fail(BaseError::limit_exceeded);
    return 0;
  }
  return object->via.u64;
}

bool MsgReader::boolean() {
  const auto* object = static_cast<const msgpack::object*>(element(msgpack::type::BOOLEAN));
  return object != nullptr && object->via.boolean;
}

bool MsgReader::next_is_nil() {
  if (!ok() || next_ >= size_) return false;
  const auto* object = static_cast<const msgpack::object*>(elements_) + next_;
  if (object->type != msgpack::type::NIL) return false;
  ++next_;
  return true;
}

std::string_view MsgReader::str() {
  const auto* object = static_cast<const msgpack::object*>(element(msgpack::type::STR));
  if (object == nullptr) return {};
  return {object->via.str.ptr, object->via.str.size};
}

ByteView MsgReader::bin() {
  const auto* object = static_cast<const msgpack::object*>(element(msgpack::type::BIN));
  if (object == nullptr) return {};
  return as_bytes({object->via.bin.ptr, object->via.bin.size});
}

MsgReader MsgReader::array() {
  MsgReader child;
  const auto* object = static_cast<const msgpack::object*>(element(msgpack::type::ARRAY));
  if (object == nullptr) {
    child.fail(BaseError::malformed);
    return child;
  }
  child.document_ = document_;
  child.elements_ = object->via.array.ptr;
  child.size_ = object->via.array.size;
  return child;
}

}  // namespace waggle
