"""Decides which volumes exist, and which of them hold data."""
