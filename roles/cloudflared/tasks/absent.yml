---
- name: Remove the tunnel
  delegate_to: localhost
  run_once: true  # noqa: run-once[task] - the tunnel belongs to the cluster, not to a host
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults:
    warren.core.warren_cloudflare:
      # The tunnel's ID is all that is needed, so the rules may be missing or invalid.
      tunnel: >-
        {{ ([{'service': 'http_status:404'}] | warren.core.cloudflared_tunnel(warren_cloudflared_credentials)).id }}
      zones: "{{ __cloudflared_answers.warren_cloudflared_zones }}"
      api_token: "{{ warren_cloudflared_api_token }}"
      api_url: "{{ warren_cloudflared_api_url }}"
  block:
    - name: Remove the DNS records
      warren.core.warren_cloudflare:
        hostnames: []
      when: __cloudflared_uses_api

    - name: Remove the service, its secret and its config
      warren.core.warren_apply:
        owner: "{{ __cloudflared_owner }}"
        prune: true
        allow_empty: true
        wait_timeout: "{{ warren_cloudflared_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"

    - name: Remove the WAF rules
      warren.core.warren_cloudflare:
        waf_rules: []
      when: __cloudflared_uses_api
