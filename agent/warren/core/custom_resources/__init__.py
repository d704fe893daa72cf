"""Validates custom resources against their definitions, and describes their changes."""
