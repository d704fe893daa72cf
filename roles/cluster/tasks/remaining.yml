---
# Ends a restore with the data that has snapshots, and with what no backup could bring back.
- name: Restore the images and the volumes from their snapshots
  warren.core.warren_restore:
    state: completed
    name: "{{ warren_cluster_name }}"
    offsite: "{{ __cluster_restore_offsite }}"
    bundle: "{{ __cluster_restic_bundle }}"
    take_over: "{{ warren_restore_take_over | default(false) }}"
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  when: __cluster_restores_offsite and (__cluster_backup.resumed or not ansible_check_mode)

- name: List the volumes and image blobs on the host, because there is no cluster to ask yet
  ansible.builtin.command:
    argv:
      - find
      - "{{ __cluster_options.warren_agent_config.volumes_dir | default('/var/lib/warren-volumes') }}/"
      - "{{ __cluster_containerd_root }}/io.containerd.content.v1.content/blobs/sha256"
      - -mindepth
      - "1"
      - -maxdepth
      - "1"
      - -printf
      - '%f\n'
  register: __cluster_files
  check_mode: false
  changed_when: false
  failed_when: false
  when: ansible_check_mode and not __cluster_backup.resumed

- name: Record the host's files under its node name
  ansible.builtin.set_fact:
    __cluster_node_files: "{{ {__cluster_node_name: __cluster_files.stdout_lines} }}"
  when: __cluster_files.stdout_lines is defined

- name: Find what is still missing
  warren.core.warren_restore:
    state: inspected
    src: "{{ warren_cluster_restore_from }}"
    passphrase: "{{ warren_cluster_restore_passphrase | default(omit, true) }}"
    passphrase_file: "{{ warren_cluster_restore_passphrase_file | default(omit, true) }}"
    offsite: "{{ __cluster_restore_offsite }}"
    bundle: "{{ __cluster_restic_bundle }}"
    marks: ["{{ __cluster_backup.mark }}"]
    take_over: "{{ warren_restore_take_over | default(false) }}"
    inventories: "{{ ansible_inventory_sources }}"
    files: >-
      {{ ansible_play_hosts | map('extract', hostvars, '__cluster_node_files') | select('defined') | list | combine
         or omit }}
  delegate_to: localhost
  run_once: true
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  register: __cluster_remaining

# The YAML format would wrap the commands of a list, and the JSON format would print a text on one line.
- name: Show what is still missing, and the commands that supply it
  ansible.builtin.debug:
    msg: >-
      {{ (__cluster_remaining.missing | join(__cluster_newline) if __cluster_prints_yaml
          else __cluster_remaining.missing)
         or ('Nothing is expected to be missing.' if ansible_check_mode else 'Nothing is missing.') }}
  vars:
    __cluster_newline: "\n"
    __cluster_prints_yaml: >-
      {{ lookup('ansible.builtin.config', 'result_format', plugin_type='callback', plugin_name='default',
                errors='ignore') == 'yaml' }}
  run_once: true
