"""Runs the test suites of tests/suites.toml, and records their results in tests/results.json.

It uses only the standard library, so `make test-status` works without the virtual environment.
"""
