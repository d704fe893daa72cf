---
# The base configuration for all scenarios. Hosts come from the local fleet (tests/harness/fleet), as in the demo.
prerun: false
shared_state: true
dependency:
  enabled: false
ansible:
  env:
    ANSIBLE_CONFIG: ${MOLECULE_PROJECT_DIRECTORY}/ansible.cfg
    WARREN_CONFIG_DIR: ${MOLECULE_PROJECT_DIRECTORY}/dist/fleets/config
    WARREN_CONTEXT: shared
  executor:
    backend: ansible-playbook
    args:
      ansible_playbook:
        - --inventory=${MOLECULE_PROJECT_DIRECTORY}/dist/fleets/shared/inventory/
scenario:
  test_sequence:
    - prepare
    - converge
    - idempotence
    - verify
    - side_effect
    - verify after_failure/
    - cleanup
verifier:
  name: testinfra
  options:
    ansible-inventory: ${MOLECULE_PROJECT_DIRECTORY}/dist/fleets/shared/inventory/
    hosts: all
