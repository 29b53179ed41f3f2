object_table_sources = files(
)
