// The one reader of the names that users give to content, for all verbs and for the daemon.
#pragma once

#include "base/digest.hpp"
#include "mirror/huggingface/model_reference.hpp"
#include "mirror/oci/image.hpp"
#include "naming/object_reference.hpp"
#include "naming/publication_name.hpp"

#include <string>
#include <string_view>
#include <variant>

namespace waggle::mirror {

/// What a text names, or why it names nothing.
using ContentName =
    std::variant<std::string, Digest, ImageName, ModelReference, ObjectReference, PublicationName>;

[[nodiscard]] ContentName read_content_name(std::string_view typed);

/// True where a text may be an image or a Hugging Face repository, and is meant as the latter.
/// "hf.co/team/app" and "hf:5000/team/app" are images in registries of those names.
[[nodiscard]] bool names_model(std::string_view typed);

/// One spelling for each name, without the query of a URL.
[[nodiscard]] std::string shown_name(const ContentName& name);

/// True if `wanted` means this version of the content: by the name that it was fetched under, by
/// its commit or digest, or as a prefix of its objects. @param name  as from shown_name()
[[nodiscard]] bool is_named_by(const ContentName& wanted, std::string_view name,
                               std::string_view version);

}  // namespace waggle::mirror
