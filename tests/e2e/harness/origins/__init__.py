"""Helpers for the cases that compare a node with its origin."""
