---
major_changes:
  - >-
    ``warren security check``, ``audit.yml``, the module ``warren_security_check`` and ``GET /api/v1/security-check`` find
    unsafe settings of hosts, the runtime, managers, services and routes, and give the fix for each. Reports are text, JSON
    or HTML, a baseline lets CI fail only on new findings, and optional isolation tests verify the network policy.
