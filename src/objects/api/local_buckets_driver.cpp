// One function for each operation. The rules that need no I/O are in mirror/s3.
#include "objects/api/local_buckets_driver.hpp"

#include "base/io/async_driver.hpp"
#include "base/text.hpp"
#include "objects/s3/conditions.hpp"
#include "objects/s3/grant.hpp"
#include "objects/s3/list_pages.hpp"
#include "objects/s3/multipart.hpp"
#include "objects/s3/object_headers.hpp"
#include "objects/s3/xml.hpp"

#include <chrono>
#include <utility>

namespace waggle::mirror::s3 {
namespace {

namespace asio = boost::asio;
using LocalOutcome = std::variant<LocalReply, Error>;

/// Behind a load balancer, a request can arrive before the upload or the part that another node has
/// just stored.
constexpr Duration propagation_patience = std::chrono::seconds(1);
/// An upload that is older than this, and unknown, is not waited for.
constexpr std::uint64_t young_upload_ms = 30'000;

LocalOutcome outcome_of(std::optional<Error> error, LocalReply reply) {
  if (error) return *std::move(error);
  return reply;
}

LocalReply no_content() { return {204, {}, ""}; }

void append_fields(Fields& fields, const Fields& more) {
  fields.insert(fields.end(), more.begin(), more.end());
}

class LocalOperation {
 public:
  LocalOperation(const LocalServices& services, Call& call)
      : table_(services.table),
        reads_(services.reads),
        writes_(services.writes),
        grant_(services.grant),
        call_(call),
        name_(call.request.name),
        headers_(with_query_headers(call.exchange->request().headers, call.request.query)),
        upload_id_(call.request.parameter("uploadId").value_or("")) {}

  asio::awaitable<LocalOutcome> run() {
    switch (call_.request.operation) {
      case Operation::create_bucket:
        return create_bucket();
      case Operation::delete_bucket:
        return delete_bucket();
      case Operation::put_object:
        return put_object();
      case Operation::copy_object:
        return copy_object();
      case Operation::delete_object:
        return delete_object();
      case Operation::delete_objects:
        return delete_objects();
      case Operation::create_multipart_upload:
        return create_upload();
      case Operation::upload_part:
      case Operation::upload_part_copy:
        return upload_part();
      case Operation::complete_multipart_upload:
        return complete_upload();
      case Operation::abort_multipart_upload:
        return abort_upload();
      default:
        return describe();
    }
  }

  [[nodiscard]] const Fields& headers() const { return headers_; }

 private:
  /// The operations that change nothing.
  asio::awaitable<LocalOutcome> describe() {
    const Operation operation = call_.request.operation;
    LocalReply reply;
    if (operation == Operation::head_bucket) {
      reply.headers.emplace_back("x-amz-bucket-region", "us-east-1");
    } else if (operation == Operation::get_bucket_versioning) {
      reply.xml = flat_xml("VersioningConfiguration", {});
    } else {
      if (operation == Operation::list_parts) {
        const auto upload = co_await await_upload();
        if (!upload) co_return no_such_upload();
      }
      auto page = list_page_xml(table_, call_.request);
      if (const auto* error = std::get_if<Error>(&page)) co_return *error;
      reply.xml = std::get<std::string>(std::move(page));
    }
    co_return reply;
  }

  /// Creating a bucket again succeeds, as it does in S3's region us-east-1.
  asio::awaitable<LocalOutcome> create_bucket() {
    if (auto error = check_bucket_name(name_.bucket)) co_return *std::move(error);
    const auto configuration = co_await read_document(&call_);  // its region has no meaning here
    if (const auto* error = std::get_if<Error>(&configuration)) co_return *error;
    if (auto error = check_bucket_configuration(std::get<std::string>(configuration)))
      co_return *std::move(error);
    LocalReply reply{200, {{"Location", encode_target(name_, {})}}, ""};
    const auto lock = co_await lock_bucket();
    if (!lock) co_return connection_closed();
    // After a failed creation only this node may know the bucket, so it is always written.
    auto error = co_await write_bucket();
    co_return outcome_of(std::move(error), std::move(reply));
  }

  /// The deletion writes and then looks for objects; a PUT writes and then looks for the bucket. So
  /// at least one sees the other, and then the PUT goes first.
  asio::awaitable<LocalOutcome> delete_bucket() {
    const Error not_empty{409, "BucketNotEmpty", "Delete the bucket's objects first."};
    const auto lock = co_await lock_bucket();
    if (!lock) co_return connection_closed();
    if (!has_bucket()) co_return no_such_bucket(name_.bucket);
    if (has_objects()) co_return not_empty;
    auto error = co_await remove_key(std::string(bucket_space), name_.bucket);
    if (error) co_return *std::move(error);
    if (has_objects()) {
      error = co_await write_bucket();
      co_return error.value_or(not_empty);
    }
    std::vector<Removal> removals = {keys_below(part_space(name_.bucket), ""),
                                     keys_below(upload_space(name_.bucket), "")};
    co_await writes_.remove(call_.exchange, std::move(removals));  // or else the janitor does
    co_return outcome_of(std::nullopt, no_content());
  }

  asio::awaitable<LocalOutcome> put_object() {
    const auto stored = stored_headers(headers_);
    if (const auto* error = std::get_if<Error>(&stored)) co_return *error;
    auto received = co_await writes_.receive(call_.exchange, call_.body, headers_,
                                             requested_checksum(headers_), true);
    if (const auto* error = std::get_if<Error>(&received)) co_return *error;
    auto& fresh = std::get<NewObject>(received);
    LocalReply reply = written_reply(fresh.object, nullptr);
    append_fields(fresh.object.headers, std::get<Fields>(stored));
    auto error = co_await store_object(std::move(fresh));
    co_return outcome_of(std::move(error), std::move(reply));
  }

  asio::awaitable<LocalOutcome> copy_object() {
    const ObjectName& source_name = *call_.request.copy_source;
    const auto directive = header_of(headers_, "x-amz-metadata-directive");
    const bool replaces = iequals(directive, "REPLACE");
    if (!replaces && !directive.empty() && !iequals(directive, "COPY"))
      co_return Error{400, "InvalidArgument", "x-amz-metadata-directive must be COPY or REPLACE."};
    const auto algorithm = requested_checksum(headers_);
    const auto opened = co_await open_copy_source();
    if (const auto* error = std::get_if<Error>(&opened)) co_return *error;
    if (!replaces && !algorithm && source_name.bucket == name_.bucket &&
        source_name.key == name_.key) {
      co_return Error{400, "InvalidRequest",
                      "Copying an object to itself needs x-amz-metadata-directive: REPLACE."};
    }
    const auto& source = std::get<OpenObject>(opened);
    const auto stored = stored_headers(replaces ? headers_ : source.headers);
    if (const auto* error = std::get_if<Error>(&stored)) co_return *error;

    // The copy shares the pieces of a local source, unless it needs a new checksum.
    NewObject fresh;
    const auto local = table_.find(source_name.bucket, source_name.key);
    if (local && quote_etag(local->etag) == source.etag &&
        (!algorithm || !header_of(local->headers, checksum_header(*algorithm)).empty())) {
      fresh.object = *local;
      fresh.object.headers = checksum_headers(local->headers);
    } else {
      auto received = co_await receive_copy(&source, "", algorithm, true);
      if (const auto* error = std::get_if<Error>(&received)) co_return *error;
      fresh = std::get<NewObject>(std::move(received));
    }
    LocalReply reply = written_reply(fresh.object, "CopyObjectResult");
    append_fields(fresh.object.headers, std::get<Fields>(stored));
    auto error = co_await store_object(std::move(fresh));
    co_return outcome_of(std::move(error), std::move(reply));
  }

  asio::awaitable<LocalOutcome> delete_object() {
    auto error = co_await remove_key(name_.bucket, name_.key);
    co_return outcome_of(std::move(error), no_content());
  }

  asio::awaitable<LocalOutcome> delete_objects() {
    const auto text = co_await read_document(&call_);
    if (const auto* error = std::get_if<Error>(&text)) co_return *error;
    auto parsed = parse_delete_request(std::get<std::string>(text));
    if (const auto* error = std::get_if<Error>(&parsed)) co_return *error;
    auto& request = std::get<DeleteRequest>(parsed);
    std::vector<Removal> removals(1);
    removals[0].space = name_.bucket;
    for (Deletion& deletion : request.objects) {
      deletion.error = check_version_id(deletion.version_id);
      if (deletion.is_conditional)
        deletion.error = not_implemented("A conditional delete in a local bucket");
      if (!deletion.error && grant_ != nullptr)
        deletion.error = grant_->check_object(Right::write, {name_.bucket, deletion.key});
      if (!deletion.error && deletion.key.size() <= key_bytes_max)  // a longer key cannot exist
        removals[0].keys.push_back(deletion.key);
    }
    auto error = co_await writes_.remove(call_.exchange, std::move(removals));
    co_return outcome_of(std::move(error), {200, {}, delete_result_xml(request)});
  }

  asio::awaitable<LocalOutcome> create_upload() {
    auto described = describe_upload(headers_);
    if (const auto* error = std::get_if<Error>(&described)) co_return *error;
    NewObject upload;
    upload.object = std::get<content::StoredObject>(std::move(described));
    SystemRandomSource random;
    const std::string id = make_upload_id(unix_now_ms(), random);
    LocalReply reply{200, checksum_headers(upload.object.headers),
                     flat_xml("InitiateMultipartUploadResult",
                              {{"Bucket", name_.bucket}, {"Key", name_.key}, {"UploadId", id}})};
    auto error = co_await put_in_bucket(upload_space(name_.bucket), upload_key(name_.key, id),
                                        std::move(upload), id);
    co_return outcome_of(std::move(error), std::move(reply));
  }

  asio::awaitable<LocalOutcome> upload_part() {
    const auto number = parse_part_number(call_.request.parameter("partNumber").value_or(""));
    if (const auto* error = std::get_if<Error>(&number)) co_return *error;
    const auto upload = co_await await_upload();
    if (!upload) co_return no_such_upload();
    auto received = co_await receive_part(requested_checksum(upload->headers));
    if (const auto* error = std::get_if<Error>(&received)) co_return *error;
    if (!find_upload()) co_return no_such_upload();
    auto& part = std::get<NewObject>(received);
    LocalReply reply =
        written_reply(part.object, call_.request.copy_source ? "CopyPartResult" : nullptr);
    const std::string key = part_key(upload_id_, std::get<std::size_t>(number));
    auto error = co_await writes_.put(call_.exchange, part_space(name_.bucket), key,
                                      std::move(part), upload_id_);
    if (!error && !find_upload()) {  // it has ended without seeing this part
      co_await remove_key(part_space(name_.bucket), key);
      co_return no_such_upload();
    }
    co_return outcome_of(std::move(error), std::move(reply));
  }

  asio::awaitable<LocalOutcome> complete_upload() {
    const auto text = co_await read_document(&call_);
    if (const auto* error = std::get_if<Error>(&text)) co_return *error;
    const auto parsed = parse_completed_parts(std::get<std::string>(text));
    if (const auto* error = std::get_if<Error>(&parsed)) co_return *error;
    const auto& parts = std::get<std::vector<CompletedPart>>(parsed);
    co_await await_upload();
    const auto lock = co_await writes_.lock(call_.exchange, name_.bucket, upload_id_);
    if (!lock) co_return connection_closed();
    if (!find_upload()) {  // the client may be repeating a request whose response was lost
      const auto object = table_.find(name_.bucket, name_.key);
      if (!object || object->etag != multipart_etag(parts) || !upload_time_of(upload_id_))
        co_return no_such_upload();
      co_return completed_reply(*object);
    }
    std::variant<content::StoredObject, Error> assembled;
    std::function<bool()> has_all_parts = [&] {
      assembled = assemble_object(table_, call_.request, headers_, parts);
      const auto* error = std::get_if<Error>(&assembled);
      return error == nullptr || error->code != "InvalidPart";
    };
    co_await poll_until(call_.exchange, std::move(has_all_parts), propagation_patience);
    if (const auto* error = std::get_if<Error>(&assembled)) co_return *error;
    NewObject fresh;
    fresh.object = std::get<content::StoredObject>(std::move(assembled));
    LocalReply reply = completed_reply(fresh.object);
    auto error = co_await store_object(std::move(fresh));
    // The object is stored even if too few nodes confirm the removal of its upload.
    if (!error) co_await end_upload();
    co_return outcome_of(std::move(error), std::move(reply));
  }

  asio::awaitable<LocalOutcome> abort_upload() {
    co_await await_upload();
    const auto lock = co_await writes_.lock(call_.exchange, name_.bucket, upload_id_);
    if (!lock) co_return connection_closed();
    if (!find_upload()) co_return no_such_upload();
    auto error = co_await end_upload();
    co_return outcome_of(std::move(error), no_content());
  }

  /// The parts are listed after the upload is gone, so a part that is stored meanwhile is either in
  /// that list or notices the end itself.
  asio::awaitable<std::optional<Error>> end_upload() {
    auto error = co_await remove_key(upload_space(name_.bucket), upload_key(name_.key, upload_id_));
    if (error) co_return error;
    std::vector<Removal> parts = {keys_below(part_space(name_.bucket), part_prefix(upload_id_))};
    co_await writes_.remove(call_.exchange, std::move(parts));  // or else the janitor does
    co_return std::nullopt;
  }

  asio::awaitable<std::optional<Error>> store_object(NewObject fresh) {
    std::string placement = upload_id_.empty() ? name_.bucket + '/' + name_.key : upload_id_;
    return put_in_bucket(name_.bucket, name_.key, std::move(fresh), std::move(placement));
  }

  /// Fails if the bucket is deleted first; see delete_bucket().
  asio::awaitable<std::optional<Error>> put_in_bucket(std::string space, std::string key,
                                                      NewObject fresh, std::string placement) {
    const bool has_place = co_await await_bucket(&table_, &writes_, &call_);
    if (!has_place) co_return no_such_bucket(name_.bucket);
    auto error =
        co_await writes_.put(call_.exchange, space, key, std::move(fresh), std::move(placement));
    if (error || has_bucket()) co_return error;
    const auto lock = co_await lock_bucket();
    if (!lock) co_return connection_closed();
    if (has_bucket()) co_return std::nullopt;
    co_await remove_key(std::move(space), std::move(key));
    co_return no_such_bucket(name_.bucket);
  }

  asio::awaitable<std::optional<Error>> remove_key(std::string space, std::string key) {
    std::vector<Removal> removals;
    removals.push_back({std::move(space), {std::move(key)}});
    return writes_.remove(call_.exchange, std::move(removals));
  }

  asio::awaitable<std::optional<Error>> write_bucket() {
    return writes_.put(call_.exchange, std::string(bucket_space), name_.bucket, {}, name_.bucket);
  }

  asio::awaitable<content::ObjectTable::Lock> lock_bucket() {
    return writes_.lock(call_.exchange, name_.bucket, "");
  }

  [[nodiscard]] bool has_bucket() const {
    return table_.find(bucket_space, name_.bucket) != nullptr;
  }

  [[nodiscard]] bool has_objects() const {
    bool has_any = false;
    table_.scan(name_.bucket, "", [&](std::string_view, const auto&) {
      has_any = true;
      return false;
    });
    return has_any;
  }

  [[nodiscard]] Removal keys_below(std::string space, const std::string& prefix) const {
    Removal removal{std::move(space), {}};
    add_keys_below(table_, removal.space, prefix, removal.keys);
    return removal;
  }

  [[nodiscard]] content::ObjectTable::Object find_upload() const {
    return table_.find(upload_space(name_.bucket), upload_key(name_.key, upload_id_));
  }

  asio::awaitable<content::ObjectTable::Object> await_upload() {
    const auto created_ms = upload_time_of(upload_id_);
    if (!created_ms) co_return nullptr;
    std::function<bool()> is_known = [this] { return find_upload() != nullptr; };
    if (*created_ms + young_upload_ms > unix_now_ms())
      co_await poll_until(call_.exchange, std::move(is_known), propagation_patience);
    co_return find_upload();
  }

  asio::awaitable<std::variant<OpenObject, Error>> open_copy_source() {
    const std::optional<RangeSpec> no_range;
    auto opened = co_await reads_.open(*call_.request.copy_source, no_range);
    const auto* source = std::get_if<OpenObject>(&opened);
    const Fields conditions =
        conditions_in(headers_, reads_.has_opaque_etags(call_.request.copy_source->bucket));
    if (source != nullptr && check_conditions(conditions, source->etag, source->modified_seconds,
                                              "x-amz-copy-source-") != ConditionResult::holds) {
      co_return Error{412, "PreconditionFailed", "A precondition on the source does not hold."};
    }
    co_return opened;
  }

  /// @param range_text  empty for the whole source
  asio::awaitable<std::variant<NewObject, Error>> receive_copy(
      const OpenObject* source, std::string_view range_text,
      std::optional<ChecksumAlgorithm> algorithm, bool may_inline) {
    std::optional<ByteRange> range;
    if (source->size > 0) range = ByteRange{0, source->size - 1};
    if (!range_text.empty()) {
      const auto parsed = parse_copy_range(range_text, source->size);
      if (const auto* error = std::get_if<Error>(&parsed)) co_return *error;
      range = std::get<ByteRange>(parsed);
    }
    const auto body = open_copied_body(*call_.exchange, range ? source->read(*range, {}) : nullptr,
                                       range ? range->first : 0, range ? range->size() : 0);
    const Fields no_digests;
    co_return co_await writes_.receive(call_.exchange, body.get(), no_digests, algorithm,
                                       may_inline);
  }

  /// A part is never inline, because an object is either inline or a list of pieces.
  asio::awaitable<std::variant<NewObject, Error>> receive_part(
      std::optional<ChecksumAlgorithm> algorithm) {
    if (!call_.request.copy_source)
      co_return co_await writes_.receive(call_.exchange, call_.body, headers_, algorithm, false);
    const auto opened = co_await open_copy_source();
    if (const auto* error = std::get_if<Error>(&opened)) co_return *error;
    co_return co_await receive_copy(&std::get<OpenObject>(opened),
                                    header_of(headers_, "x-amz-copy-source-range"), algorithm,
                                    false);
  }

  /// @param copy_result  the root of a copy's document; null for an upload, which gets headers
  static LocalReply written_reply(const content::StoredObject& object, const char* copy_result) {
    Fields fields = {{"ETag", quote_etag(object.etag)}};
    if (copy_result == nullptr) {
      append_fields(fields, checksum_headers(object.headers));
      return {200, std::move(fields), ""};
    }
    fields.emplace_back("LastModified", xml_date(unix_now_ms()));
    append_fields(fields, checksum_elements(object.headers));
    return {200, {}, flat_xml(copy_result, fields)};
  }

  [[nodiscard]] LocalReply completed_reply(const content::StoredObject& object) const {
    Fields elements = {{"Location", encode_target(name_, {})},
                       {"Bucket", name_.bucket},
                       {"Key", name_.key},
                       {"ETag", quote_etag(object.etag)}};
    append_fields(elements, checksum_elements(object.headers));
    return {200, {}, flat_xml("CompleteMultipartUploadResult", elements)};
  }

  const content::ObjectTable& table_;
  ObjectReads& reads_;
  ObjectWrites& writes_;
  const Grant* grant_;
  Call& call_;
  const ObjectName& name_;
  const Fields headers_;
  const std::string upload_id_;
};

}  // namespace

asio::awaitable<LocalOutcome> run_local_operation(LocalServices services, Call* call) {
  LocalOperation operation(services, *call);
  if (auto error = refuse_unsupported(call->request.operation, operation.headers()))
    co_return *std::move(error);
  co_return co_await operation.run();
}

asio::awaitable<bool> await_bucket(const content::ObjectTable* table, ObjectWrites* writes,
                                   Call* call) {
  const std::string& bucket = call->request.name.bucket;
  content::ObjectTable::Lock lock;
  if (table->is_deleted(bucket_space, bucket)) {
    const std::string no_upload;
    lock = co_await writes->lock(call->exchange, bucket, no_upload);
  }
  co_return table->find(bucket_space, bucket) != nullptr;
}

Error table_unsynced() {
  return {503, "ServiceUnavailable",
          "This node has not yet got the local buckets from another node; try again. If it is the "
          "only node, leave cluster.join empty."};
}

Error no_such_bucket(std::string_view bucket) {
  return {404, "NoSuchBucket",
          "The bucket " + std::string(bucket) +
              " is neither a local bucket nor listed in objects.buckets."};
}

std::optional<Error> check_version_id(std::string_view version_id) {
  if (version_id.empty() || version_id == "null") return std::nullopt;
  return Error{400, "InvalidArgument", "Local buckets keep only the version null."};
}

}  // namespace waggle::mirror::s3
