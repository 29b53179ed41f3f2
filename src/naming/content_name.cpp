// A text is tried as a digest, a publication, a repository of the Hub, objects and an image, in
// this order.
#include "naming/content_name.hpp"

#include "base/text.hpp"

#include <algorithm>

namespace waggle::mirror {

bool names_model(std::string_view typed) {
  if (!ModelReference::is_meant(typed)) return false;
  if (!ImageName::parse(typed)) return true;
  const auto model = ModelReference::parse(typed);
  if (!model) return false;
  const std::string text = to_lower(trim_pasted(typed));
  if (text.starts_with("hf:")) return model->path.empty();
  if (!text.starts_with("hf.co/")) return true;
  // Ollama's images are called hf.co/OWNER/NAME; only a page of the site has more parts.
  return text.size() > model->repository.size() + std::string_view("hf.co//").size();
}

ContentName read_content_name(std::string_view typed) {
  if (const auto digest = Digest::parse(typed)) return *digest;
  if (PublicationName::is_meant(typed)) {
    const auto publication = PublicationName::parse(typed);
    if (!publication) return publication.error().message;
    return *publication;
  }
  if (names_model(typed)) {
    const auto model = ModelReference::parse(typed);
    if (!model) return model.error().message;
    return *model;
  }
  if (ObjectReference::is_meant(typed)) {
    const auto objects = ObjectReference::parse(typed);
    if (!objects) return objects.error().message;
    return *objects;
  }
  std::string problem;
  if (const auto image = ImageName::parse(typed, &problem)) return *image;
  // The Hub's names have capitals, which those of images cannot have.
  const std::string model = "hf:" + std::string(trim_pasted(typed));
  if (std::ranges::count(typed, '/') == 1 && !typed.contains(':') && ModelReference::parse(model))
    problem += "; for a Hugging Face model, write " + model;
  return "not an image name: " + problem;
}

std::string shown_name(const ContentName& name) {
  if (const auto* digest = std::get_if<Digest>(&name)) return digest->to_string();
  if (const auto* image = std::get_if<ImageName>(&name)) return image->to_string();
  if (const auto* model = std::get_if<ModelReference>(&name)) return model->to_string();
  if (const auto* objects = std::get_if<ObjectReference>(&name)) return objects->shown();
  if (const auto* publication = std::get_if<PublicationName>(&name))
    return publication->to_string();
  return {};
}

bool is_named_by(const ContentName& wanted, std::string_view name, std::string_view version) {
  if (const auto* publication = std::get_if<PublicationName>(&wanted))
    return name == publication->name && version.starts_with(publication->version);
  if (const auto* objects = std::get_if<ObjectReference>(&wanted)) {
    std::string prefix = objects->shown();
    if (objects->is_url()) return name == prefix;
    if (objects->key.empty() && !prefix.ends_with('/')) prefix += '/';
    return name.starts_with(prefix) || std::string(name) + "/" == prefix;
  }
  constexpr std::size_t short_commit_digits_min = 12;  // as `waggle ls` prints it
  const ContentName other = read_content_name(name);
  if (const auto* image = std::get_if<ImageName>(&wanted)) {
    const auto* named = std::get_if<ImageName>(&other);
    return named != nullptr && named->registry == image->registry &&
           named->repository == image->repository &&
           (named->reference == image->reference || version == image->reference);
  }
  const auto* model = std::get_if<ModelReference>(&wanted);
  const auto* named = std::get_if<ModelReference>(&other);
  return model != nullptr && named != nullptr && named->type == model->type &&
         named->repository == model->repository &&
         (model->path.empty() || model->path == named->path) &&
         (named->revision == model->revision ||
          (model->revision.size() >= short_commit_digits_min &&
           version.starts_with(model->revision)) ||
          // A pin knows only 40 digits of a SHA-256 commit.
          (is_commit(version) && is_commit(model->revision) &&
           model->revision.starts_with(version)));
}

}  // namespace waggle::mirror
