"""Provides secrets, configs and identities to tasks as files."""
