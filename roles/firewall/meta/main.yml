---
galaxy_info:
  author: The Warren authors
  description: Allow the traffic of Warren in the firewall of a host
  license: Apache-2.0
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
