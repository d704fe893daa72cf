---
breaking_changes:
  - >-
    The package ``warren-ansible`` needs Python 3.14 or later. Upgrade it with
    ``pipx reinstall --python python3 warren-ansible``. Hosts, ``warren-cluster`` and the collection still work with 3.11.
  - Building the Terraform provider needs Go 1.27.
minor_changes:
  - The client needs grpcio 1.86.1 or later.
