"""What the cases and benchmarks need that read datasets through a backed bucket."""
