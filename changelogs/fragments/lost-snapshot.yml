---
bugfixes:
  - >-
    A build is repeated once if Docker's containerd image store fails with ``failed to prepare
    extraction snapshot``, which it does intermittently.
