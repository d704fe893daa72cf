---
bugfixes:
  - >-
    A manager whose disk is full no longer deletes its log. It refuses the write with
    ``the log cannot be written: No space left on device``, and resumes when there is room.
  - >-
    Missing information no longer deletes data. A host without ``node.json`` keeps its old log, a worker removes no
    task because of an outdated assignment on its disk, and ``reset.yml`` keeps the context if the inventory lists no
    managers.
