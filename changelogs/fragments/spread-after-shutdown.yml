---
bugfixes:
  - After all hosts have booted at once, the first node that finishes starting no longer gets the tasks of the others.
