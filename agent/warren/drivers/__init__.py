"""Performs the agent's I/O. Each driver wraps one technology behind a protocol."""
