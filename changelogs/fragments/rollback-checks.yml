---
bugfixes:
  - >-
    A rollback or an abort is refused if the old revision is no longer valid, for example because
    another service now has its volume or port. Automatic rollbacks are not affected.
  - >-
    Two services can no longer get the same port, alias or volume if the call for the first one is
    canceled or times out. Concurrent changes can no longer form a dependency cycle, contradict each
    other's affinities, or share per-slot volumes.
