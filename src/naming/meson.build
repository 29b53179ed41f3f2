# The names that users give to content.
naming_sources = files(
  'content_name.cpp',
  'object_reference.cpp',
  'publication_name.cpp',
  'secret_authorization.cpp',
)
