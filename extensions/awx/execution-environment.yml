---
# Image in which AWX and ansible-navigator run Warren's playbooks. `warren-core.tar.gz` beside this file
# is the collection, as `make release` builds it. What it needs follows from its meta/.
version: 3
images:
  base_image:
    name: docker.io/library/debian:trixie-slim
options:
  package_manager_path: /usr/bin/apt-get
  skip_pip_install: true  # Debian's Python has it from a package
dependencies:
  python_interpreter:
    python_path: /usr/bin/python3
  ansible_core:
    package_pip: ansible-core>=2.19.14
  ansible_runner:
    package_pip: ansible-runner>=2.4.3
  galaxy:
    collections:
      - name: /build/collections/warren-core.tar.gz
        type: file
  # The client itself, from the collection.
  python:
    - warren-cluster @ file:///usr/share/ansible/collections/ansible_collections/warren/core/agent
additional_build_files:
  - src: warren-core.tar.gz
    dest: collections
additional_build_steps:
  prepend_base:
    # lsb-release: by it ansible-builder chooses among the packages that collections want.
    - RUN apt-get update -q && apt-get install -yq --no-install-recommends ca-certificates lsb-release python3-pip
  append_final:
    - RUN rm -rf /var/lib/apt/lists/*
