---
# Builds the offline bundle on the control node, for hosts without internet access. See docs/install/air-gapped.md.
#
#   warren playbook bundle
#
# Variables:
#   warren_bundle_dir            directory to build the bundle in (default: bundle/ in the checkout)
#   warren_bundle_releases       Debian releases of the hosts, portable for all other systems, etcd and restic
#                                (default: [bookworm, trixie, portable, etcd, restic])
#   warren_bundle_architectures  architectures of the hosts: amd64, arm64 (default: the control node's)
#   warren_bundle_images         additional images to include (default: none)
#   warren_bundle_refresh        fetch newer versions from the mirror and the package index (default: false)
#
# For the other variables of the bundle role, see docs/reference/roles.md.
- name: Build the offline bundle
  hosts: localhost
  gather_facts: false
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  roles:
    - role: warren.core.bundle
      tags: bundle
