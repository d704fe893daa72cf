"""Replaces a project's reverse proxy with routes. `projects.py` is the entry point."""
