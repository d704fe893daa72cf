"""Serves a daemon's metrics and debug endpoints."""
