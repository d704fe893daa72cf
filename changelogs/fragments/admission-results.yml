---
security_fixes:
  - >-
    Admission rules and webhooks get the settings in effect, with full image names, defaults and one spelling for each
    value. After the upgrade, run ``warren admission-policy violations --changed`` to see whose verdict changes.
  - >-
    Admission policies also evaluate hook jobs with the image that they get, volumes that are moved, released or filled,
    and a deployer's rollbacks and pushes. A webhook sees the stored ``update`` as well as an override. The label of a
    volume backup no longer exempts other changes.
  - >-
    Only operators can change a service that a policy exempts with ``!(service.name in params)``, or its secrets, configs,
    volumes and pushed images.
  - >-
    The ready-made policy ``no-privileged`` also denies GPUs and other reserved devices, AppArmor profiles, unsafe sysctls,
    raised priorities and ``no_new_privileges: false``. Apply the new ``no-host-access.yml`` to get this.
  - A rule sees the whole string of a custom resource, also after a NUL character.
minor_changes:
  - Admission rules and webhooks can read the caller's ``role``, and ``duration`` accepts days.
  - >-
    ``warren admission-policy update`` has ``--param-add``, ``--param-rm`` and ``--failure-policy``, and a deployer can
    try a new rule with ``warren admission-policy test``.
  - Storing a rule warns if it would exceed the cost limit for a typical service, or has a literal that never matches.
bugfixes:
  - The cost limit of admission rules no longer denies a service for one long variable.
  - A rule for volumes admits a stateful service whose volumes already exist.
  - A job that violates a newer policy can be paused.
  - The config with the CA of a webhook cannot be removed while its policy uses it.
  - Rules can be stored for custom kinds named ``type``, ``list``, ``map``, ``string`` or ``int``.
