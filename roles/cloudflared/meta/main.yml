---
galaxy_info:
  author: The Warren authors
  description: Run a Cloudflare tunnel as a service
  license: Apache-2.0
  min_ansible_version: "2.19"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
