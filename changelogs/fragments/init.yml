---
minor_changes:
  - >-
    ``warren init USER@HOST ...`` creates or extends a cluster in one command. It checks the hosts, writes a normal
    inventory, runs ``site.yml`` with progress, and makes the cluster the current context.
  - >-
    The new Python package ``warren-ansible`` installs the CLI, Ansible and the collection with one ``pipx`` or ``pip``
    command, from the Git URL, a clone or a release. The playbooks then work outside a checkout.
