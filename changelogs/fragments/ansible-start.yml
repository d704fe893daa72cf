---
bugfixes:
  - The commands ``warren init``, ``upgrade``, ``backup`` and ``restore`` no longer fail at random with "Ansible ended
    without a message".
