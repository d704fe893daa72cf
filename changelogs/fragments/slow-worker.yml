---
bugfixes:
  - A slow node in a busy cluster no longer falls minutes behind the leader, which could get it marked as down after an election.
