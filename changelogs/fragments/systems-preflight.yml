---
minor_changes:
  - >-
    preflight - checks what a host can do instead of the name of its system, and runs on Python 3.9. It warns of an
    unknown system, and refuses with the remedy FIPS mode (unless ``warren_preflight_allow_fips`` is set), fapolicyd
    without a rule, a ``noexec`` mount, missing cgroup controllers, 32-bit systems, and old versions of Linux, systemd
    and Python.
  - >-
    ``upgrade-os.yml`` - works with dnf as well as apt, lists the packages with ``--check --diff``, and refuses other
    package managers before it drains any node.
  - Files that the roles write get their default SELinux labels.
bugfixes:
  - >-
    ``upgrade-os.yml`` - a kernel in ``/boot`` that the boot loader does not choose no longer causes a drain and a
    reboot on every run, and the playbook waits for a running ``apt-get update`` instead of failing.
  - >-
    ``maintain.yml`` and ``upgrade-os.yml`` - wait for the API after they reboot a cluster's only manager, instead of
    failing and leaving the node drained.
