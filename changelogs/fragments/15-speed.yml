---
minor_changes:
  - managers, workers - at rest they take about half of the processor time that they took, and write nothing to disk.
  - client, modules - calls go to the leader directly when another manager would pass each of them on.
  - workers - of changes that follow each other at once, several are applied together, so that more tasks start in the same time.
  - containerd role - from Debian 13 on, crun makes the containers of new tasks, which start a quarter sooner.
    C(warren_containerd_oci_runtime=runc) keeps runc. Running tasks are not touched.
  - workers - a task is stopped as soon as its process has ended, and rollouts do not wait for containers to be removed.
  - managers - during a burst of writes the leader decides about several at once, so each is answered sooner.
  - workers - on a host where nothing happens they ask containerd every 5 s instead of each second.
