---
# A failure stops all hosts, so that the cluster's settings never name a zone that the managers cannot update.
- name: Test and install the DNS providers
  warren.core.warren_dns_providers:
    zones: "{{ __agent_answers.warren_acme_dns | to_json }}"
  # Many providers replace a whole record set, so concurrent tests would remove each other's records.
  throttle: 1
  any_errors_fatal: true
  when: __agent_has_dns_providers
