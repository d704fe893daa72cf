"""Compares the paths on which a call can reach a task."""
