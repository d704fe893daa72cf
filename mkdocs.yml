---
# `make site` builds the docs site into dist/site from the pages in docs/. tools/site_pages.py adds the
# repository's README as index.md, and the collection reference as reference/*.md.
site_name: Warren
repo_url: https://github.com/cuemby/warren-ansible
docs_dir: docs
site_dir: dist/site
use_directory_urls: false
strict: true
theme: {name: readthedocs, highlightjs: false}
plugins: [search]
hooks: [tools/site_pages.py]
markdown_extensions:
  - toc: {permalink: true}
validation:
  # Decision records and reference pages are reached through their indexes. tests/unit/test_docs_navigation.py
  # checks that every other page is in the navigation.
  nav: {omitted_files: ignore}
  links: {not_found: warn, anchors: warn, unrecognized_links: warn}
nav:
  - Get started:
      - Overview: index.md
      - All pages: README.md
      - Quick start: quickstart.md
      - Tutorial: tutorial.md
      - A hardened service: hardened-hello.md
      - Installing a cluster: bootstrap.md
      - Releases: releases.md
      - Comparison with other tools: comparison.md
      - Migrating from Docker Compose: migration/compose.md
      - Migrating from Docker Swarm: migration/swarm.md
  - Concepts:
      - Concepts and glossary: concepts.md
  - Guides:
      - Services: services.md
      - Health checks: health.md
      - Start order: start-order.md
      - Sidecars and init containers: sidecars.md
      - Service mesh: service-mesh.md
      - Federation: federation.md
      - Cluster peering: peering.md
      - Traffic between services: service-traffic.md
      - Container security: container-security.md
      - Placement: placement.md
      - GPUs: gpus.md
      - Rollouts: rollouts.md
      - Autoscaling: autoscaling.md
      - Jobs: jobs.md
      - Stacks: stacks.md
      - Declarations: declarations.md
      - Compose files: compose.md
      - Reverse proxies in Compose files: compose-proxies.md
      - Secrets and configs: secrets.md
      - Workload identities: identities.md
      - Private registries: registries.md
      - Volumes: volumes.md
      - Moving volumes: moving-volumes.md
      - Stateful services: stateful.md
      - Images: images.md
      - Pushing images: pushing-images.md
      - Building images: building-images.md
      - Load balancing: traffic.md
      - Host networking and ports: host-networking.md
      - Host firewalls: firewalls.md
      - Service discovery: dns.md
      - HTTP ingress: ingress.md
      - HTTPS: https.md
      - Ingress recipes: ingress-recipes.md
      - Cloudflare tunnel: cloudflare-tunnel.md
      - Running commands: exec.md
      - Copying files: copy.md
      - AWX: awx.md
      - Event-Driven Ansible: event-driven.md
  - Extending:
      - Extending Warren: extending.md
      - Volume drivers: volume-drivers.md
      - Admission policies: admission.md
      - Custom schedulers: custom-schedulers.md
      - Custom resources: custom-resources.md
      - Python SDK: sdk.md
      - Terraform and OpenTofu: terraform.md
  - Operations:
      - Production checklist: production.md
      - Nodes: nodes.md
      - Managers: managers.md
      - Storage engines: storage-engines.md
      - Large clusters: large-clusters.md
      - Upgrading: upgrading.md
      - Host maintenance: maintenance.md
      - Backup and recovery: backup.md
      - Key rotation: key-rotation.md
      - Access control: access.md
      - Cluster CA: cluster-ca.md
      - Security model: security.md
      - WireGuard mesh: mesh.md
      - Node conditions: node-conditions.md
      - Metrics: metrics.md
      - Log shipping: log-shipping.md
      - Security check: security-check.md
      - Audit trail: audit.md
      - Dashboard: dashboard.md
      - Troubleshooting: troubleshooting.md
      - Debugging: debugging.md
      - Operating systems: systems.md
      - Air-gapped installation: bundle.md
  - Reference:
      - Command line: cli.md
      - Ansible modules: modules.md
      - Playbooks: playbooks.md
      - Ansible roles: roles.md
      - Collection reference: reference/index.md
      - REST API: rest.md
      - Python API: python-api.md
      - Benchmarks: benchmark.md
  - Internals:
      - Raft consensus: raft.md
      - Testing: testing.md
      - Local test hosts: local-fleet.md
      - Design notes:
          - Cluster state: design/state.md
          - Raft log: design/log.md
          - etcd engine: design/etcd.md
          - Testing the log: design/log-tests.md
          - Workers and tasks: design/workers.md
          - Rollouts: design/rollouts.md
          - Jobs: design/jobs.md
          - Load balancing: design/traffic.md
          - DNS: design/names.md
          - Mesh: design/mesh.md
          - Ingress: design/ingress.md
          - Service mesh: design/service-mesh.md
          - Federation: design/federation.md
          - Route certificates: design/certificates.md
          - Secrets: design/secrets.md
          - Volumes: design/volumes.md
          - Pushed images: design/images.md
          - Identity and access: design/access.md
          - Data deletion: design/deletion.md
      - Design decisions: decisions/README.md
