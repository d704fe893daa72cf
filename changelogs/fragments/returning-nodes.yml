---
bugfixes:
  - >-
    The leader keeps answering heartbeats and API calls promptly while hundreds of nodes fall silent
    or return at once.
