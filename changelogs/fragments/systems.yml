---
major_changes:
  - >-
    Hosts can run Ubuntu, the Red Hat family and other 64-bit Linux systems, on amd64 and arm64. They get a portable
    runtime under ``/opt/warren``, which ``site.yml`` builds on any control node. Debian 12 and 13 keep their
    packages, unless you set ``warren_runtime`` to ``portable``. See ``docs/systems.md`` for what is tested.
minor_changes:
  - >-
    ``upgrade.yml -e warren_runtime_refresh=true`` installs Debian's current security updates into the portable
    runtime, while tasks keep running.
  - >-
    A bundle includes the portable runtime by default, and can hold two architectures
    (``warren_bundle_architectures``). To omit the runtime, set ``warren_bundle_releases`` to ``[bookworm, trixie]``.
  - >-
    Load balancer - hosts with an old nft, such as 0.9.8, use the new rule layout ``linear``. The agent selects it
    automatically, and it distributes connections like the other layouts.
  - >-
    Nodes - ``warren node ls``, the dashboard and ``description.host_runtime`` show the age of each node's portable
    runtime. The metric ``warren_node_runtime_updated_timestamp_seconds`` and the alert ``WarrenRuntimeOld`` report a
    runtime that is older than 60 days.
  - >-
    Firewalls - ``site.yml`` and ``mesh.yml`` open the ports that Warren needs in firewalld and ufw, and ``reset.yml``
    removes those rules. With ``warren_manage_firewall=false``, the commands are only printed.
  - >-
    Docker - a node can run Docker. Its policy of dropping forwarded packets no longer applies to tasks, and its
    containers stay isolated.
  - >-
    NetworkManager - the interfaces of the mesh and of tasks are marked as unmanaged.
  - >-
    preflight - checks what a host can do instead of the name of its system, and runs on Python 3.9. It warns of an
    unknown system, and refuses with the remedy FIPS mode (unless ``warren_preflight_allow_fips`` is set), fapolicyd
    without a rule, a ``noexec`` mount, missing cgroup controllers, 32-bit systems, and old versions of Linux, systemd
    and Python.
  - >-
    ``upgrade-os.yml`` - works with dnf as well as apt, lists the packages with ``--check --diff``, and refuses other
    package managers before it drains any node.
  - >-
    Files that the roles write get their default SELinux labels.
  - >-
    Releases - each release has a portable bundle for amd64 and one for arm64, which ``warren_bundle`` accepts after
    unpacking, and the Debian source packages of their programs. A weekly workflow publishes new bundles when Debian
    updates one of those packages. ``make release-bundles`` builds the same files from a checkout.
breaking_changes:
  - >-
    Firewalls - ``upgrade.yml`` and ``site.yml`` add rules on existing nodes that run firewalld, ufw or Docker. Set
    ``warren_manage_firewall=false`` to keep managing them yourself.
bugfixes:
  - >-
    ``upgrade-os.yml`` - a kernel in ``/boot`` that the boot loader does not choose no longer causes a drain and a
    reboot on every run, and the playbook waits for a running ``apt-get update`` instead of failing.
  - >-
    ``maintain.yml`` and ``upgrade-os.yml`` - wait for the API after they reboot a cluster's only manager, instead of
    failing and leaving the node drained.
  - >-
    warren_cluster - the module no longer fails with ``Permission denied`` when a user other than root runs it on a
    control node that is also a node of the cluster. This stopped ``site.yml`` for an inventory with the local
    machine.
