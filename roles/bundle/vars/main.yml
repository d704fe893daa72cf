---
__bundle_refreshes_runtime: >-
  {{ lookup('warren.core.answers', warren_runtime_refresh=false).warren_runtime_refresh }}
__bundle_sources: "{{ warren_agent_sources | default(warren_bundle_agent) }}"
# Each checkout has its own bundles, so that two runs do not install each other's agent.
__bundle_automatic: "{{ warren_bundle_cache }}/portable-{{ (__bundle_sources | hash('sha256'))[:8] }}"
__bundle_source: "{{ warren_bundle or __bundle_automatic ~ '-' ~ ansible_facts.warren_host.architecture }}"
__bundle_is_portable: "{{ ansible_facts.warren_host.runtime.name | default('') == 'portable' }}"
__bundle_is_automatic: "{{ warren_bundle | length == 0 and __bundle_is_portable }}"
