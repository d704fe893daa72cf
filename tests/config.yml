---
# Read by ansible-test: most modules need the Python that the agent needs. Those that run with a host's own
# Python also support 3.9, which tests/unit/roles/test_host_python.py checks.
modules:
  python_requires: ">=3.11"
