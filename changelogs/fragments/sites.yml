---
minor_changes:
  - Managers can be at different sites, with round trips of up to 80 ms between them. Upgrade all managers before you
    move one to another site.
bugfixes:
  - A large write, such as a config of 500 KiB, no longer causes repeated elections and fails if the link between the
    managers is slow.
  - A manager that catches up over a slow link no longer receives the same entries or snapshot chunks many times, and a
    snapshot transfer resumes after an interruption instead of starting again.
