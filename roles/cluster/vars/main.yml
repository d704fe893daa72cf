---
__cluster_managers: "{{ groups['warren_managers'] | default([]) }}"
__cluster_is_manager: "{{ inventory_hostname in __cluster_managers }}"
# A host that is a node keeps its name, whatever becomes of the inventory.
__cluster_node_name: >-
  {{ ansible_facts.warren_host.member.name | default(warren_node_name | string) }}
__cluster_node_roles: >-
  {{ (['manager'] if __cluster_is_manager else [])
     + (['worker'] if inventory_hostname in groups['warren_workers'] | default([]) else []) }}
# Not given, they stay as they are in the cluster; an empty mapping takes all away.
__cluster_node_labels: >-
  {{ omit if warren_node_labels | default('') | string | trim in ['', 'None']
     else __cluster_given.warren_node_labels }}
__cluster_given: >-
  {{ lookup('warren.core.answers', warren_cluster_dns_forwarders=[], warren_node_labels={},
            warren_trusted_proxies=[], warren_ingress_settings={}) }}
__cluster_units: >-
  {{ (['warren-manager.service'] if __cluster_is_manager else []) + ['warren-worker.service'] }}
__cluster_agent_python: /opt/warren/venv/bin/python
# Errors that mean that nobody answered, or not the cluster that was asked for.
__cluster_no_answer: [NotFound, Unavailable, DeadlineExceeded, OutcomeUnknown, Unauthenticated]

# What managers said in this run, and hosts that take part in it.
__cluster_answers: >-
  {{ __cluster_managers
     | warren.core.hosts_by_answer(hostvars, __cluster_asked.results | default([])) }}
__cluster_here: "{{ ansible_play_hosts | warren.core.hosts_by_answer(hostvars) }}"
# Whether nobody answered this control node: there is no cluster, or no context for it here.
__cluster_unanswered: "{{ __cluster_live.cluster is not defined }}"
# No manager answers, and none that could be asked is a member: there is no cluster yet.
__cluster_missing: "{{ __cluster_unanswered and __cluster_answers.members | length == 0 }}"
# The manager that creates the cluster then: the first that takes part in this run.
__cluster_founder: >-
  {{ __cluster_managers | select('in', ansible_play_hosts) | first | default('') }}
__cluster_founders: "{{ [__cluster_founder] if __cluster_missing else [] }}"
# A manager that lets root in, when there is no context to ask with. A task that is skipped wants to
# know its host, too.
__cluster_doorkeeper: >-
  {{ (__cluster_answers.serving + __cluster_answers.members + __cluster_founders)
     | first | default(inventory_hostname) }}
# Hosts of this run that are in no cluster yet and do not create one.
__cluster_joining: "{{ __cluster_here.bare | difference(__cluster_founders) }}"
__cluster_joins: "{{ inventory_hostname in __cluster_joining }}"
# What a host that was a member when this run began was then, and what the inventory makes of it.
__cluster_roles_before: "{{ ansible_facts.warren_host.member.roles | default([]) }}"
__cluster_promotes: >-
  {{ __cluster_roles_before | length > 0 and __cluster_is_manager
     and 'manager' not in __cluster_roles_before }}
__cluster_demotes: "{{ not __cluster_is_manager and 'manager' in __cluster_roles_before }}"

# The cluster is made from a backup, if there is none.
__cluster_restores: "{{ warren_cluster_restore_from | length > 0 }}"
__cluster_copy_there: /var/lib/warren/restore.copy
__cluster_marks: >-
  {{ ansible_play_hosts_all | map('extract', hostvars, '__cluster_mark') | select('defined')
     | selectattr('content', 'defined') | map(attribute='content') | map('b64decode') }}
__cluster_identities: >-
  {{ ansible_play_hosts | map('extract', hostvars, '__cluster_identity') | select('defined')
     | selectattr('host', 'defined') | map(attribute='host') }}

# Where certificates of routes are ordered.
__cluster_acme:
  email: "{{ warren_acme_email }}"
  directory: "{{ warren_acme_directory }}"
  ca: "{{ warren_acme_ca }}"
  binding_secret: "{{ warren_acme_binding_secret }}"
  dns_hook: "{{ warren_acme_dns_hook }}"
  profile: "{{ warren_acme_profile }}"
