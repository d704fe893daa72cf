---
minor_changes:
  - Documentation - networking, images and operations have landing pages, and one page describes how to install Warren
    on the control node. The guides cover a single server, scheduled backups, a lost control node, and the equivalents
    of Docker Compose's commands.
