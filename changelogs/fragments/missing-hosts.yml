---
breaking_changes:
  - In a checkout, a playbook without ``-i`` no longer uses ``inventory/example``, so it contacts no host and uses the
    current context. If you keep your own hosts in that directory, pass ``-i inventory/example``.
bugfixes:
  - A playbook that works on hosts fails if the inventory has none, instead of succeeding without doing anything.
  - The playbooks ``upgrade-os.yml``, ``upgrade.yml``, ``remove-node.yml``, ``rename-node.yml`` and ``replace-node.yml``
    no longer continue with the next host after one has become unreachable. ``upgrade-os.yml`` changes nothing if a host
    is unreachable at the start.
  - If a manager fails to restart in ``site.yml``, the other managers are no longer restarted.
  - If all managers of a new cluster fail to install, ``site.yml`` says so, instead of failing with an empty host name.
