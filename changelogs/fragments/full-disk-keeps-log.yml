---
bugfixes:
  - >-
    A manager whose disk is full no longer deletes its log. It refuses the write with
    ``the log cannot be written: No space left on device``, and resumes when there is room.
