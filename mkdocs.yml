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
      - Concepts and glossary: concepts.md
      - Comparison with other tools: comparison.md
      - A hardened service: hardened-hello.md
      - Migrating from Docker Compose: migration/compose.md
      - Migrating from Docker Swarm: migration/swarm.md
  - Install a cluster:
      - Installing a cluster: bootstrap.md
      - Hosting providers: providers.md
      - Operating systems: systems.md
      - Host firewalls: firewalls.md
      - Releases: releases.md
      - Air-gapped installation: bundle.md
      - Production checklist: production.md
  - Deploy applications:
      - Services: services.md
      - Health checks: health.md
      - Rollouts: rollouts.md
      - Compose files: compose.md
      - Reverse proxies in Compose files: compose-proxies.md
      - Declarations: declarations.md
      - Stacks: stacks.md
      - Jobs: jobs.md
      - Secrets and configs: secrets.md
  - Control how tasks run:
      - Placement: placement.md
      - Autoscaling: autoscaling.md
      - Start order: start-order.md
      - Sidecars and init containers: sidecars.md
      - GPUs: gpus.md
      - Running commands: exec.md
      - Copying files: copy.md
  - Images and storage:
      - Building images: building-images.md
      - Pushing images: pushing-images.md
      - Private registries: registries.md
      - Images: images.md
      - Volumes: volumes.md
      - Stateful services: stateful.md
      - Moving volumes: moving-volumes.md
  - Networking:
      - Load balancing: traffic.md
      - Service discovery: dns.md
      - HTTP ingress: ingress.md
      - HTTPS: https.md
      - Ingress recipes: ingress-recipes.md
      - Host networking and ports: host-networking.md
      - Cloudflare tunnel: cloudflare-tunnel.md
      - WireGuard mesh: mesh.md
      - Service mesh: service-mesh.md
      - Traffic between services: service-traffic.md
      - Federation: federation.md
      - Cluster peering: peering.md
  - Security:
      - Security model: security.md
      - Access control: access.md
      - Container security: container-security.md
      - Workload identities: identities.md
      - Security check: security-check.md
      - Audit trail: audit.md
      - Cluster CA: cluster-ca.md
      - Key rotation: key-rotation.md
  - Operate a cluster:
      - Nodes: nodes.md
      - Managers: managers.md
      - Host maintenance: maintenance.md
      - Upgrading: upgrading.md
      - Backup and recovery: backup.md
      - Storage engines: storage-engines.md
      - Large clusters: large-clusters.md
  - Monitor and troubleshoot:
      - Dashboard: dashboard.md
      - Troubleshooting: troubleshooting.md
      - Usage history: usage-history.md
      - Metrics: metrics.md
      - Log shipping: log-shipping.md
      - Node conditions: node-conditions.md
      - Debugging: debugging.md
  - Automate and extend:
      - AWX: awx.md
      - Event-Driven Ansible: event-driven.md
      - Terraform and OpenTofu: terraform.md
      - Extending Warren: extending.md
      - Volume drivers: volume-drivers.md
      - Admission policies: admission.md
      - Custom schedulers: custom-schedulers.md
      - Custom resources: custom-resources.md
      - Python SDK: sdk.md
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
