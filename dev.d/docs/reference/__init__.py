"""Generates the reference pages from the code. `pages` lists them, and each has a module that reads its source."""
