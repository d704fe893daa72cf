---
__containerd_registries: >-
  {{ lookup('warren.core.answers', warren_containerd_registries=[]).warren_containerd_registries }}
__containerd_host: "{{ ansible_facts.warren_host }}"
__containerd_runtime: "{{ ansible_facts.warren_host.runtime }}"
__containerd_is_portable: "{{ __containerd_runtime.name == 'portable' }}"
__containerd_unit_file: "/etc/systemd/system/{{ __containerd_runtime.containerd_unit }}"
# crun reaches systemd only through D-Bus, while runc also uses systemd's own socket.
__containerd_crun_problem: >-
  {{ 'both cgroup v1 and v2 have controllers' if __containerd_host.cgroup_mixed
     else '' if __containerd_host.cgroup != 'v2'
     else 'it has cgroup v2 and D-Bus is not running' if not __containerd_host.dbus
     else 'the crun of Debian 12 fails with cgroup v2' if __containerd_crun_is_old else '' }}
__containerd_crun_is_old: "{{ not __containerd_is_portable and __containerd_host.release == 'bookworm' }}"
# A bundle may have been built without crun.
__containerd_crun_supported: >-
  {{ __containerd_crun_problem is falsy and not __containerd_crun_is_old
     and (__containerd_is_portable or not warren_bundle
     or query('ansible.builtin.fileglob', __containerd_bundled_crun) | length > 0) }}
__containerd_bundled_crun: "{{ warren_bundle | expanduser | realpath }}/debs/{{ __containerd_host.release }}/crun_*"
__containerd_crun: >-
  {{ __containerd_crun_supported if warren_containerd_oci_runtime == 'auto' else warren_containerd_oci_runtime == 'crun' }}
__containerd_packages: >-
  {{ ['ca-certificates', 'containerd', 'containernetworking-plugins'] + (['crun'] if __containerd_crun else [])
     + (['catatonit'] if __containerd_builds_sandbox else []) }}
__containerd_has_images: "{{ warren_bundle | length > 0 or __containerd_is_portable }}"
__containerd_builds_sandbox: "{{ not __containerd_has_images and not warren_containerd_sandbox_image }}"
__containerd_imports_images: "{{ __containerd_has_images or __containerd_builds_sandbox }}"
__containerd_sandbox_image: >-
  {{ warren_containerd_bundled_sandbox_image if __containerd_imports_images else warren_containerd_sandbox_image }}
__containerd_python: [/usr/bin/python3, "{{ __containerd_runtime.python }}"]
# The runtime wrapper that containerd runs for tasks with ulimits.
__containerd_ulimits: /opt/warren/runc-with-ulimits
# The wrapper that containerd runs instead of crun.
__containerd_crun_wrapper: /opt/warren/crun-with-oom-score
__containerd_check: /opt/warren/check-containerd-config
# Warren uses its own directory, because containerd loads the first file that it finds, whoever wrote it.
__containerd_cni_dir: /etc/cni/warren
__containerd_cni_file: "{{ __containerd_cni_dir }}/10-warren.conflist"
__containerd_cni_legacy_file: /etc/cni/net.d/10-warren.conflist
