---
bugfixes:
  - >-
    A restarting worker waits 15 seconds for systemd to report the host's state, instead of one. On a busy host, it
    could mistake its restart for a shutdown, and the leader then replaced its healthy tasks.
