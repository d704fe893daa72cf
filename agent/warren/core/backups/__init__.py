"""Decides when and where backups, restore tests and restores run."""
