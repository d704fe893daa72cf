"""Collects the facts for the security checks of `core/security/`, and writes their reports."""
