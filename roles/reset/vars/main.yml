---
__reset_dns_address: 169.254.86.53
__reset_runtime: "{{ __reset_answer.ansible_facts.warren_host.runtime | default({'name': 'system'}) }}"
__reset_node: "{{ __reset_answer.ansible_facts.warren_host.member.node_id | default(warren_node_name | string) }}"
__reset_environment: "{{ __reset_runtime.environment | default({}) }}"
__reset_removes_volumes: "{{ warren_reset_volumes | string | lower in ['yes', 'true'] }}"
__reset_removes_images: "{{ warren_reset_images | string | lower in ['yes', 'true'] }}"
__reset_portable_root: /var/lib/warren-containerd
# The inventory still knows a custom directory when an earlier reset has removed the host's configuration.
__reset_volume_dirs: >-
  {{ (['/var/lib/warren-volumes']
      + __reset_config.content | default('') | b64decode
        | regex_findall('(?m)^volumes_dir = (".*")$') | map('from_json') | list
      + [lookup('warren.core.answers', warren_agent_config={}).warren_agent_config.volumes_dir | default('')])
     | select | unique(case_sensitive=true) }}
__reset_paths:
  - /etc/systemd/system/containerd.service.d/warren.conf
  - /etc/systemd/system/containerd.service.d/warren-apparmor.conf
  - /etc/apparmor.d/warren-default
  - /etc/systemd/system/warren-worker.service
  - /etc/systemd/system/warren-manager.service
  - /etc/systemd/system/warren-relay.service
  - /etc/systemd/system/warren-relay.socket
  - /etc/systemd/system/warren-wireguard.service
  - /etc/systemd/system/warren-border.service
  - /etc/systemd/system/multi-user.target.wants/warren-worker.service
  - /etc/systemd/system/multi-user.target.wants/warren-manager.service
  - /etc/systemd/system/multi-user.target.wants/warren-wireguard.service
  - /etc/systemd/system/warren-dns.service
  - /etc/systemd/system/multi-user.target.wants/warren-dns.service
  - /etc/systemd/system/warren-resolver.path
  - /etc/systemd/system/warren-resolver.service
  - /etc/systemd/system/multi-user.target.wants/warren-resolver.path
  - /var/lib/unbound/warren
  - /etc/cni/net.d/10-warren.conflist
  - /etc/cni/warren
  - /etc/sysctl.d/60-warren.conf
  - /etc/modules-load.d/warren.conf
  - /etc/bash_completion.d/warren
  - /usr/local/bin/warren
  - /usr/local/bin/wrn
  - /run/warren
  - /run/cni/networks/warren
  - /var/log/warren
  - /var/lib/warren
  - /etc/warren
  - /opt/warren
# The managers outside this run, plus those that could not be reached.
__reset_left: "{{ groups['warren_managers'] | default([]) | difference(ansible_play_hosts) }}"
# These errors mean that no manager responded.
__reset_unreachable_errors: [NotFound, Unavailable, DeadlineExceeded, OutcomeUnknown, Unauthenticated]
