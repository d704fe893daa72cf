---
- name: Build restic for the hosts unless there is a bundle
  ansible.builtin.import_role:
    name: warren.core.bundle
    tasks_from: restic
  vars:
    __bundle_restic_for: >-
      {{ ansible_play_batch | map('extract', hostvars, ['ansible_facts', 'warren_host', 'architecture']) | unique }}

- name: Describe restic
  warren.core.warren_component:
    name: restic
    steps:
      - programs: "{{ warren_bundle or warren_bundle_cache ~ '/restic-' ~ __agent_host.architecture }}"
        release: restic
        path: /opt/warren/restic.tar.gz
        # The worker reports that it can run backups as soon as the program exists.
        run: |
          cd /opt/warren
          rm -rf restic.new restic.old
          venv/bin/python -W ignore -m tarfile --extract restic.tar.gz restic.new
          restic.new/bin/restic version
          [ ! -e restic ] || mv restic restic.old
          mv restic.new restic
          rm -rf restic.old
  register: __agent_restic_component
