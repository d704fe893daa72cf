---
minor_changes:
  - A change of mounts that leaves a volume's data behind, such as turning ``per_slot`` on or off, has a warning in the
    plan and in the result of an apply or a rollback.
  - A Raft manager sets 8 MiB of its disk aside, so that it can still commit the removal that frees a full disk.
bugfixes:
  - A volume move, also in a drain, pulls the images of its tasks on the target before it stops them, and fails without
    an outage if it cannot. Dry runs report images that the target cannot get.
  - A volume move no longer fails when a file in a sticky directory changes on a host with ``fs.protected_regular``.
  - A volume move preserves preallocated space.
  - A rollout no longer pre-pulls the image of a sidecar with the pull policy ``never``. It checks that the node has it.
  - A rollout pre-pulls a pushed image also if the pull policy is ``never``.
