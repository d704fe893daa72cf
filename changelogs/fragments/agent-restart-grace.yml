---
bugfixes:
  - >-
    agent - a restarting agent always gets its 30 seconds to return. Before, a message sent during the shutdown could
    cancel that grace period, so a slow restart marked the node as down.
