---
# The suites in tests/hosts start with this service too.
- name: Deploy the example service
  ansible.builtin.import_playbook: ../../deploy-service.yml
  vars:
    service:
      name: hello
      image: "{{ warren_containerd_registries[0].host }}/hello:1"
      replicas: 3
      ports:
        - {name: http, target: 8080, published: 8080}
      resources:
        limits: {memory: 64MiB, cpus: 0.5, pids: 32}
        reservations: {memory: 16MiB}
      stop_grace_period: 5s
