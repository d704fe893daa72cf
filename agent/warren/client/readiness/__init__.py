"""Waits until an object has taken effect, in one module for each kind."""
