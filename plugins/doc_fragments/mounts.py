# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Documents the `mounts` option of a service."""

    DOCUMENTATION = r"""
options:
  mounts:
    description:
      - Volumes, bind mounts and tmpfs mounts of the tasks. Replaces all current mounts. An empty
        list removes them all.
    type: list
    elements: dict
    suboptions:
      type:
        description:
          - V(volume) mounts a cluster volume, as managed by M(warren.core.warren_volume).
          - V(bind) mounts a path from the node. The node's administrator must allow the path in
            C(warren_bind_paths).
          - V(tmpfs) mounts an in-memory filesystem, which is empty every time the task starts.
        type: str
        choices: [volume, bind, tmpfs]
        default: volume
      source:
        description: Name of the volume, or path on the node. Not used for a tmpfs.
        type: str
      target:
        description: Absolute path in the container.
        type: str
        required: true
      read_only:
        description:
          - Whether the mount is read-only. Any number of tasks can mount a volume read-only.
        type: bool
        default: false
      size:
        description: Maximum size of a tmpfs, for example V(64MiB). Defaults to half of the memory.
        type: str
      mode:
        description:
          - Permissions of a tmpfs or of a new per-slot volume, as a quoted octal string. Defaults
            to V(1777) for a tmpfs, and to V(0755) for a volume.
        type: str
      from_image:
        description:
          - Whether to populate an empty local volume with the image's content at
            O(mounts[].target), including the owner and mode of that directory.
        type: bool
        default: false
      file:
        description:
          - Name of a file at the top of a local volume, to mount instead of the whole volume.
        type: str
      per_slot:
        description:
          - Whether each slot has a volume of its own, named C(<source>-<slot>). Requires
            O(stateful=true).
          - Warren creates a volume that does not exist, and deletes it only on request.
        type: bool
        default: false
      uid:
        description: User ID that owns a new per-slot volume.
        type: int
        default: 0
      gid:
        description: Group ID that owns a new per-slot volume.
        type: int
        default: 0
"""
