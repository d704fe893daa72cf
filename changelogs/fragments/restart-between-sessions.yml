---
bugfixes:
  - A worker that was restarted right after the leader could not announce its restart, and lost its tasks if it needed
    more than 5 s to start.
