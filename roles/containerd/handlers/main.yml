---
# Earlier versions stored the CNI configuration in a directory that containerd no longer reads. Without this
# copy, no task could start until the agent is upgraded as well.
- name: Copy the CNI configuration from its old location
  ansible.builtin.command:
    argv: [install, -D, --mode=0644, "{{ __containerd_cni_legacy_file }}", "{{ __containerd_cni_file }}"]
    creates: "{{ __containerd_cni_file }}"
    removes: "{{ __containerd_cni_legacy_file }}"
  when: not ansible_check_mode
  listen: Restart containerd

- name: Restart containerd
  ansible.builtin.systemd_service:
    name: "{{ __containerd_runtime.containerd_unit }}"
    state: restarted
    daemon_reload: true
  when: not ansible_check_mode
