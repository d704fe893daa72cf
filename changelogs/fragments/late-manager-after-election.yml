---
bugfixes:
  - >-
    A new leader no longer marks a healthy manager's node as down because its worker reconnects last. It skips the
    wait only for the previous leader.
  - A worker that exchanges many messages with the leader notices a frozen leader as soon as an idle worker does.
  - >-
    Demoting or removing a manager no longer fails with ``quorum would be lost`` because another manager is just
    reconnecting.
