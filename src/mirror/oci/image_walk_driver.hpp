// Finds the blobs of an image by reading its manifests, for `waggle warm`.
#pragma once

#include "base/time.hpp"
#include "content/blob_store.hpp"
#include "mirror/oci/image.hpp"
#include "mirror/oci/registries.hpp"

#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/awaitable.hpp>

#include <cstdint>
#include <optional>
#include <string>

namespace waggle::mirror {

/// The manifest or index that an image name refers to.
struct ImageRoot {
  Digest digest;
  bool is_signed = false;  ///< Docker schema 1 with signatures: its bytes do not have its digest
  bool is_last_known = false;  ///< the registry has not confirmed that its tag still means it
};

/// One operation at a time, on the executor's thread. The object must outlive its coroutines.
class ImageWalk {
 public:
  static constexpr std::size_t manifests_max = 1024;

  /// Reads content for the walk and receives its findings.
  class Visitor {
   public:
    virtual ~Visitor() = default;
    /// The whole blob; MirrorError::too_large beyond `bytes_max`.
    virtual boost::asio::awaitable<Result<std::string>> read_document(content::BlobRef blob,
                                                                      std::uint64_t bytes_max) = 0;
    /// Waits until a document that was read is in the cache. False if it is not being stored.
    virtual boost::asio::awaitable<bool> wait_stored(Digest digest) = 0;
    /// May be called several times for one digest. @param entry  its descriptor
    virtual void add_blob(content::BlobRef blob, const ImageBlob& entry) = 0;
    /// This part of the image cannot be kept in the cache.
    virtual void note_not_cached(const std::string& digest) = 0;
  };

  /// @param registries  must outlive the object
  /// @param timeout     for each tag lookup or forwarded request
  ImageWalk(boost::asio::any_io_executor executor, Registries& registries, ImageName image,
            Duration timeout);

  [[nodiscard]] const ImageName& image() const { return image_; }
  /// From now on the walk is for a caller and not for an operator: the registry must give each
  /// manifest to that caller, and the origins of the blobs log in as that caller only.
  /// @param authorization  may be empty
  void act_for(std::string authorization) { caller_ = std::move(authorization); }
  /// Looks the tag up, unless the name holds a digest.
  boost::asio::awaitable<Result<ImageRoot>> resolve();
  /// Takes this digest for the name.
  boost::asio::awaitable<Result<ImageRoot>> resolve_to(std::string digest);
  /// Reads, breadth first, the manifests that this machine needs and reports their blobs.
  /// @param visitor  must outlive the coroutine
  /// @return         the first problem, as text for the user; empty on success
  boost::asio::awaitable<std::string> walk(ImageRoot root, Visitor* visitor);

 private:
  template <typename T, typename Operation>
  boost::asio::awaitable<Result<T>> call(Operation operation);
  [[nodiscard]] ForwardRequest manifest_request(const std::string& reference) const;
  /// Fails unless the registry delivers the manifest to the caller.
  boost::asio::awaitable<Result<ImageRoot>> resolve_as_caller(std::string reference);
  /// One manifest or index; nullopt after a problem.
  boost::asio::awaitable<std::optional<ImageDocument>> read_entry(ImageBlob entry, ImageRoot root,
                                                                  Visitor* visitor);
  boost::asio::awaitable<std::optional<ImageDocument>> read_signed(std::string reference);
  void report_blob(const ImageBlob& blob, Visitor& visitor);
  [[nodiscard]] content::BlobRef blob_ref(const Digest& digest, OciLocation::Kind kind) const;
  void note_problem(std::string problem);

  boost::asio::any_io_executor executor_;
  Registries& registries_;
  ImageName image_;
  Duration timeout_;
  std::optional<std::string> caller_;
  std::string problem_;
};

}  // namespace waggle::mirror
