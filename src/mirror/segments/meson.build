bucket_sources += files(
)
