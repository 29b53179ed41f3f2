"""Clients of a node's ports: real programs, and small ones for single requests."""
