"""Declares cases and runs them: their names, needs, child processes and scratch directories."""
