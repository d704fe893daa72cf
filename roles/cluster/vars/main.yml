---
# Ansible evaluates a variable each time that it is used. Those that read all hosts of the play must be used
# only in run_once tasks.
__cluster_managers: "{{ groups['warren_managers'] | default([]) }}"
__cluster_is_manager: "{{ 'warren_managers' in group_names }}"
# A host that is already a node keeps its name, even if the inventory changes.
__cluster_node_name: >-
  {{ ansible_facts.warren_host.member.name | default(warren_node_name | string) }}
__cluster_node_roles: >-
  {{ (['manager'] if __cluster_is_manager else [])
     + (['worker'] if 'warren_workers' in group_names else []) }}
# If unset, the labels in the cluster are left unchanged. An empty mapping removes all labels.
__cluster_node_labels: >-
  {{ omit if warren_node_labels | default('') | string | trim in ['', 'None']
     else __cluster_options.warren_node_labels }}
__cluster_node_border: >-
  {{ 'unchanged' if warren_node_border | default('') | string | trim in ['', 'None']
     else 'on' if __cluster_options.warren_node_border else 'off' }}
__cluster_options: >-
  {{ lookup('warren.core.answers', warren_cluster_dns_forwarders=[], warren_node_labels={},
            warren_trusted_proxies=[], warren_ingress_settings={}, warren_acme_dns=[], warren_acme_wildcards=[],
            warren_cluster_extra_task_networks=[], warren_node_border=false, warren_agent_config={},
            warren_state_backup={}) }}
__cluster_access: >-
  {{ lookup('warren.core.answers', warren_stacks={}, warren_identity_providers=[]) }}
__cluster_units: >-
  {{ (['warren-manager.service'] if __cluster_is_manager else []) + ['warren-worker.service'] }}
__cluster_agent_python: /opt/warren/venv/bin/python
# These errors mean that no manager responded, or that the response came from a different cluster.
__cluster_unreachable_errors: [NotFound, Unavailable, DeadlineExceeded, OutcomeUnknown, Unauthenticated]

# The managers, and the hosts in this run, grouped by what they reported.
__cluster_answers: >-
  {{ __cluster_managers
     | warren.core.hosts_by_answer(hostvars, __cluster_asked.results | default([])) }}
__cluster_play_hosts: "{{ ansible_play_hosts | warren.core.hosts_by_answer(hostvars) }}"
# True if no manager responded to the control node: there is no cluster, or no context for it.
__cluster_unreachable: "{{ __cluster_live.cluster is not defined }}"
# True if there is no cluster yet: no manager responds, and no reachable manager host is a member.
__cluster_missing: "{{ __cluster_unreachable and __cluster_answers.members | length == 0 }}"
# The manager that creates a missing cluster: the first one in this run.
__cluster_first_manager: >-
  {{ __cluster_managers | select('in', ansible_play_hosts) | first | default('') }}
__cluster_init_hosts: "{{ [__cluster_first_manager] if __cluster_missing else [] }}"
# The manager to access locally as root when there is no working context. It needs a default, because Ansible
# evaluates delegate_to even for a skipped task.
__cluster_local_manager: >-
  {{ (__cluster_answers.serving + __cluster_answers.members + __cluster_init_hosts)
     | first | default(inventory_hostname) }}
# The hosts in this batch that are not in a cluster yet and do not create one.
__cluster_joining: >-
  {{ (ansible_play_batch | warren.core.hosts_by_answer(hostvars)).bare | difference(__cluster_init_hosts) }}
__cluster_creates: "{{ __cluster_is_manager and inventory_hostname in __cluster_init_hosts }}"
__cluster_joins: >-
  {{ ansible_facts.warren_host is defined and not ansible_facts.warren_host.member and not __cluster_creates }}
# The host's roles at the start of this run, and whether the inventory changes them.
__cluster_roles_before: "{{ ansible_facts.warren_host.member.roles | default([]) }}"
__cluster_promotes: >-
  {{ __cluster_roles_before | length > 0 and __cluster_is_manager
     and 'manager' not in __cluster_roles_before }}
__cluster_demotes: "{{ not __cluster_is_manager and 'manager' in __cluster_roles_before }}"

# True if a missing cluster is restored from a backup.
__cluster_restores: "{{ warren_cluster_restore_from | length > 0 }}"
__cluster_copy_dest: /var/lib/warren/restore.copy
__cluster_containerd_root: >-
  {{ ansible_facts.warren_host.runtime.containerd_root
     or ansible_facts.warren_host.containerd.root | default('/var/lib/containerd') }}
__cluster_marks: >-
  {{ ansible_play_hosts_all | map('extract', hostvars, '__cluster_mark') | select('defined')
     | selectattr('content', 'defined') | map(attribute='content') | map('b64decode') }}
__cluster_identities: >-
  {{ ansible_play_hosts | map('extract', hostvars, '__cluster_identity') | select('defined')
     | selectattr('host', 'defined') | map(attribute='host') }}

__cluster_dns_providers: >-
  {{ __cluster_options.warren_acme_dns | selectattr('provider', 'defined') | map(attribute='provider') | select }}
# The ACME settings for route certificates.
__cluster_acme:
  email: "{{ warren_acme_email }}"
  directory: "{{ warren_acme_directory }}"
  ca: "{{ warren_acme_ca }}"
  binding_secret: "{{ warren_acme_binding_secret }}"
  dns_hook: "{{ warren_acme_dns_hook or ('/opt/warren/venv/bin/warren-dns-hook' if __cluster_dns_providers else '') }}"
  dns_zones: "{{ __cluster_options.warren_acme_dns | map(attribute='zone', default='') }}"
  wildcards: "{{ __cluster_options.warren_acme_wildcards }}"
  profile: "{{ warren_acme_profile }}"
__cluster_target_keys: [repository, password, env, ca_certificate, ssh_key, known_hosts]
__cluster_state: "{{ __cluster_options.warren_state_backup }}"
__cluster_state_items: "{{ __cluster_state | dict2items }}"
__cluster_state_keep: "{{ __cluster_state.keep | default({'hourly': 24, 'daily': 7, 'weekly': 4, 'monthly': 6}) }}"
__cluster_state_schedule: >-
  {{ {'schedule': '@hourly'}
     | combine(__cluster_state_items | rejectattr('key', 'in', __cluster_target_keys) | items2dict,
               {'keep': __cluster_state_keep if __cluster_state_keep is mapping else {'last': __cluster_state_keep}}) }}
# Without a file, a restore reads the backups of the state.
__cluster_restores_offsite: "{{ warren_cluster_restore_from == __cluster_state.repository | default(none) }}"
__cluster_restore_offsite: >-
  {{ __cluster_state_items | selectattr('key', 'in', __cluster_target_keys) | items2dict
     if __cluster_restores_offsite else {} }}
__cluster_restic_bundle: "{{ warren_bundle | default('') or warren_bundle_cache | default('') ~ '/restic-local' }}"
