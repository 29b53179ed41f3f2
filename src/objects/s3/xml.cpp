// DeleteObjects and the small documents.
#include "objects/s3/xml.hpp"

#include "base/text.hpp"
#include "objects/s3/xml_document.hpp"

namespace waggle::mirror::s3 {
namespace {

void add_deletion_result(pugi::xml_node root, const Deletion& deletion) {
  const pugi::xml_node entry = root.append_child(deletion.error ? "Error" : "Deleted");
  add_text(entry, "Key", deletion.key);
  if (!deletion.version_id.empty()) add_text(entry, "VersionId", deletion.version_id);
  if (!deletion.error) return;
  add_text(entry, "Code", deletion.error->code);
  add_text(entry, "Message", deletion.error->message);
}

}  // namespace

std::variant<DeleteRequest, Error> parse_delete_request(std::string_view xml) {
  Error malformed = malformed_xml("a Delete element with 1 to " + std::to_string(deleted_keys_max) +
                                  " Object elements, each with a Key.");
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  if (std::string_view(root.name()) != "Delete") return malformed;
  DeleteRequest request;
  request.is_quiet = iequals(trim_pasted(text_of(root.child("Quiet"))), "true");
  for (const pugi::xml_node object : root.children("Object")) {
    Deletion deletion;
    deletion.key = text_of(object.child("Key"));
    deletion.version_id = text_of(object.child("VersionId"));
    deletion.is_conditional =
        object.child("ETag") || object.child("Size") || object.child("LastModifiedTime");
    if (deletion.key.empty() || request.objects.size() == deleted_keys_max) return malformed;
    request.objects.push_back(std::move(deletion));
  }
  if (request.objects.empty()) return malformed;
  return request;
}

std::string delete_result_xml(const DeleteRequest& request) {
  pugi::xml_document document;
  pugi::xml_node root = add_root(document, "DeleteResult");
  for (const Deletion& deletion : request.objects) {
    if (!request.is_quiet || deletion.error) add_deletion_result(root, deletion);
  }
  return save_xml(document);
}

std::string without_refused_deletions(std::string_view xml, const DeleteRequest& request) {
  pugi::xml_document document;
  pugi::xml_node root = load_xml(document, xml);
  pugi::xml_node object = root.child("Object");
  for (const Deletion& deletion : request.objects) {
    const pugi::xml_node next = object.next_sibling("Object");
    if (deletion.error) root.remove_child(object);
    object = next;
  }
  return save_xml(document);
}

std::string with_refused_deletions(std::string_view result, const DeleteRequest& request) {
  pugi::xml_document document;
  const pugi::xml_node root =
      trim_pasted(result).empty() ? add_root(document, "DeleteResult") : load_xml(document, result);
  if (std::string_view(root.name()) != "DeleteResult") return std::string(result);
  for (const Deletion& deletion : request.objects) {
    if (deletion.error) add_deletion_result(root, deletion);
  }
  return save_xml(document);
}

std::optional<Error> check_bucket_configuration(std::string_view body) {
  pugi::xml_document document;
  const std::string_view root = load_xml(document, body).name();
  if (body.empty() || root.find("CreateBucket") != std::string_view::npos) return std::nullopt;
  return Error{400, "MalformedXML",
               "The path names only a bucket, but the body is no CreateBucketConfiguration. An "
               "object needs the path /BUCKET/KEY, or a host name below one of objects.domains."};
}

std::string rename_bucket(std::string_view xml, std::string_view bucket) {
  pugi::xml_document document;
  const pugi::xml_node root = load_xml(document, xml);
  bool is_changed = false;
  for (const char* name : {"Name", "Bucket", "BucketName"}) {
    pugi::xml_node element = root.child(name);
    if (!element || text_of(element) == bucket) continue;
    element.text().set(std::string(bucket).c_str());
    is_changed = true;
  }
  return is_changed ? save_xml(document) : std::string(xml);
}

std::string flat_xml(const char* root, const Fields& elements) {
  pugi::xml_document document;
  const pugi::xml_node parent = add_root(document, root);
  for (const auto& [name, text] : elements) add_text(parent, name.c_str(), text);
  return save_xml(document);
}

}  // namespace waggle::mirror::s3
