"""Paired runs: a seed draws an origin, a client and a cluster, and the client reads once directly and once through waggle."""
