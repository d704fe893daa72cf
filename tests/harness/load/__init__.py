"""Generates load on the services of a real cluster, and records the outcome of every request."""
