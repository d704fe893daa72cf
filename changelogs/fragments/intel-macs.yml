---
bugfixes:
  - Installing Warren on an Intel Mac no longer needs Rust, because pip selects a cryptography with a wheel.
