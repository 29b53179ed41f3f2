"""What the cases need that look at a node as its operator does."""
