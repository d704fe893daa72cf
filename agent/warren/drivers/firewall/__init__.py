"""Keeps disallowed traffic from tasks, and tasks from private networks and ports."""
