"""Tenants, their private content, and the routes by which a node could hand it out."""
