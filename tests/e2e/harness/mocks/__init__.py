"""Registries, a Hugging Face Hub and a blob store that run in the test's process and can be scripted."""
