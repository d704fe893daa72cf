---
bugfixes:
  - A slow node in a busy cluster no longer falls minutes behind the leader, which could get it marked as down after an election.
  - The leader no longer logs an internal error with a traceback when a node loses its connection in the middle of a message.
