---
bugfixes:
  - >-
    managers - demoting or removing a manager directly after a change of leader or of membership no longer fails with
    ``quorum would be lost`` or ``a change of members is under way``.
