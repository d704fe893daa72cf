---
# An earlier reset may have removed the agent and the runtime, so both stores are cleared without them.
- name: Remove the pushed images from the system's containerd
  ansible.builtin.shell:
    cmd: |
      command -v ctr > /dev/null && [ -S /run/containerd/containerd.sock ] || exit 0
      held=$(ctr --namespace warren images ls --quiet) || exit
      [ -z "$held" ] || ctr --namespace warren images rm --sync $held
  register: __reset_held
  changed_when: __reset_held.stdout | length > 0
  when: __reset_removes_images

- name: Remove the images of the portable runtime
  warren.core.warren_files:
    absent: ["{{ __reset_portable_root }}"]
    keep: "{{ __reset_volume_dirs }}"
    follow: true
  when: __reset_removes_images or __reset_nothing_pushed.rc | default(1) == 0
