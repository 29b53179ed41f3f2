"""An origin's content, rate and faults, and helpers for the cases that compare a node with its origin."""
