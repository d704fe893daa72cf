---
major_changes:
  - >-
    Volume drivers can be programs in any language, installed with ``warren_volume_drivers`` and tested with
    ``warren volume check-driver``. The included driver ``loop`` limits the size of a volume.
  - >-
    Admission policies check users' changes with CEL rules or validating webhooks, also in check mode. The new role
    ``deployer`` can change workloads, but not the policies.
  - >-
    Custom resources have a JSON Schema, a spec and a status. Their controllers are playbooks, or Python programs that
    use ``warren.sdk``.
  - >-
    A custom scheduler writes a ranking that scores and excludes nodes. Services follow it with ``placement.ranking``.
  - >-
    A provider for Terraform and OpenTofu manages services, secrets, configs, volumes, routes, admission policies and
    custom resources.
minor_changes:
  - >-
    The REST API supports ``If-None-Match: *``, ``owner``, ``take_over``, ``foresee`` and ``manifest=true``, and every
    object has an ``expected_version``. An unsupported use of ``If-None-Match`` in a write is now an error.
  - >-
    ``warren_agent_packages`` installs additional Python packages, such as volume drivers, in the agent's environment.
bugfixes:
  - >-
    Mounts that hang no longer prevent other tasks from starting on the node.
  - >-
    A Python volume driver that cannot be imported no longer stops the worker, and an upgrade no longer removes such a
    driver silently.
  - >-
    During an upgrade, a REST ``PUT`` through an upgraded manager no longer fails because of an older leader, and a
    request of which that leader would ignore a part is rejected.
