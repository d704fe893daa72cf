---
minor_changes:
  - >-
    A service can receive a secret as an environment variable, with ``env`` in the secret's entry. The value is hidden
    in task status and events, even if the program prints it.
