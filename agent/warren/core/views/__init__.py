"""Builds what the API shows of the state: views and events."""
