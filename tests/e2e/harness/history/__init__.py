"""Records what clients see of a backed bucket under faults, and checks read-after-write consistency."""
