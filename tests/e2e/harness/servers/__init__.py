"""Real servers on loopback: docker-registry, MinIO and nginx."""
