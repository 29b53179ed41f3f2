// A read in the terms of S3, carried out at Azure Blob Storage.
#pragma once

#include "objects/stores/store_client_driver.hpp"

namespace waggle::mirror::s3 {

/// Gives a request in Azure's own terms that is not started yet.
using AzureSender = std::function<std::unique_ptr<UpstreamRequest>(StoreRequest)>;

/// The response is the one that S3 would give, or NotImplemented.
[[nodiscard]] std::unique_ptr<UpstreamRequest> make_azure_request(AzureSender send,
                                                                  std::string container,
                                                                  StoreRequest request);

}  // namespace waggle::mirror::s3
