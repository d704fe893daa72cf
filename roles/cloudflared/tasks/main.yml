---
- name: Run the tunnel
  delegate_to: localhost
  run_once: true  # noqa: run-once[task] - the tunnel belongs to the cluster, not to a host
  vars:
    ansible_connection: warren.core.control_node
    ansible_python_interpreter: "{{ ansible_playbook_python }}"
  module_defaults:
    warren.core.warren_cloudflare:
      tunnel: "{{ __cloudflared_tunnel.id }}"
      zones: "{{ __cloudflared_answers.warren_cloudflared_zones }}"
      replace_records: "{{ warren_cloudflared_replace_records }}"
      api_token: "{{ warren_cloudflared_api_token }}"
      api_url: "{{ warren_cloudflared_api_url }}"
  block:
    - name: Validate the credentials and the rules
      ansible.builtin.assert:
        that:
          - __cloudflared_tunnel.id is defined
          - __cloudflared_uses_api or __cloudflared_answers.warren_cloudflared_waf_rules == []
        fail_msg: warren_cloudflared_waf_rules needs warren_cloudflared_api_token
        quiet: true

    - name: Check the API token and the existing DNS records
      warren.core.warren_cloudflare:
        hostnames: "{{ __cloudflared_tunnel.hostnames }}"
      check_mode: true
      changed_when: false
      when: __cloudflared_uses_api and not ansible_check_mode

    # The rules come first and the records last, so that no name is served unprotected or without a tunnel.
    - name: Apply the WAF rules
      warren.core.warren_cloudflare:
        waf_rules: "{{ __cloudflared_answers.warren_cloudflared_waf_rules }}"
      when: __cloudflared_uses_api

    - name: Deploy cloudflared, and wait until it is connected
      warren.core.warren_apply:
        services:
          - "{{ __cloudflared_service | combine(__cloudflared_answers.warren_cloudflared_service, recursive=true) }}"
        secrets: [{name: "{{ warren_cloudflared_name }}", value: "{{ __cloudflared_tunnel.credentials }}"}]
        configs: [{name: "{{ warren_cloudflared_name }}", content: "{{ __cloudflared_tunnel.config }}"}]
        owner: "{{ __cloudflared_owner }}"
        prune_keys: true
        wait_timeout: "{{ warren_cloudflared_wait_timeout }}"
        context: "{{ lookup('warren.core.context_name') | default(omit, true) }}"

    - name: Point the host names at the tunnel
      warren.core.warren_cloudflare:
        hostnames: "{{ __cloudflared_tunnel.hostnames }}"
      when: __cloudflared_uses_api
