---
- name: Prepare the installation
  ansible.builtin.import_tasks: prepare.yml

- name: Describe the host's part of the bundle
  ansible.builtin.import_tasks: describe.yml

- name: Install the host's part of the bundle
  warren.core.warren_install:
    components: ["{{ __bundle_component }}"]
