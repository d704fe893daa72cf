---
minor_changes:
  - workers - they keep four sandboxes ready, so the first tasks of a deployment, a rollout or a failover start in half the time.
    Each holds an address and a shim of containerd. C(warren_sandbox_reserve=0) keeps none.
  - managers - while many tasks start on a node, their starts are written to the log together, at most half a second later.
  - managers - waiting for a service with many tasks costs the leader less, and writes in a row take half the messages.
  - workers - at rest they no longer read the routes and addresses of all tasks every 5 s.
  - managers - during a burst of writes the leader decides about them when it is over, or every 0.2 s.
bugfixes:
  - managers - one that is demoted stays in the log until it has heard of that. It could be dismissed before, and ran on.
  - managers and workers - when a stream ended while they wrote to it, its reason could become C(Internal error from Core).
    C(warren exec) through a follower now shows the real one, and a worker hears who leads.
  - bundle and agent roles - when pip crashes, the message says why. It said only C(Exception).
