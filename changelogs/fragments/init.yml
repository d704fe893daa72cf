---
minor_changes:
  - >-
    ``warren init USER@HOST ...`` creates or extends a cluster in one command. It checks the hosts, writes a normal
    inventory, runs ``site.yml`` with progress, and makes the cluster the current context.
  - >-
    The new Python package ``warren-ansible`` installs the CLI, Ansible and the collection with one ``pipx`` or ``pip``
    command, from the Git URL, a clone or a release. The playbooks then work outside a checkout.
bugfixes:
  - >-
    A cluster's first certificate no longer arrives a minute late. The CA was asked to validate before the ingress nodes
    had reloaded HAProxy with the new ACME account, so the first attempt could fail with status 503.
