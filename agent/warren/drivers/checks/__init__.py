"""Runs health checks, rollout analyses and node checks."""
