# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Documents the `secrets` and `configs` options of a service."""

    DOCUMENTATION = r"""
options:
  secrets:
    description:
      - Secrets to mount in the tasks as in-memory files, under C(/run/secrets). An empty list
        removes all secrets.
      - Without O(secrets[].version), the latest version is used, and a new version triggers a
        rollout. If O(secrets[].follow) is false, a new version is not used until the next change to
        the service.
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the secret.
        type: str
        required: true
      env:
        description:
          - Environment variable that receives the value, for programs that cannot read it from a
            file. The secret is then mounted only if O(secrets[].target) is also set.
        type: str
        version_added: 0.3.0
      target:
        description:
          - Path in the container. A relative path is under C(/run/secrets). Defaults to the name of
            the secret.
        type: str
      uid:
        description: User ID that owns the file.
        type: int
        default: 0
      gid:
        description: Group ID that owns the file.
        type: int
        default: 0
      mode:
        description: Permissions of the file, as a quoted octal string.
        type: str
        default: "0400"
      version:
        description: Version of the secret to use. V(0) means the latest.
        type: int
        default: 0
      follow:
        description: Whether a new version triggers a rollout.
        type: bool
        default: true
      pinned:
        description:
          The version that the service currently uses. This field is read-only, and is ignored on
          input.
        type: int
  configs:
    description:
      - Configs to mount in the tasks as files. An empty list removes all configs. Versions are
        handled in the same way as for O(secrets).
    type: list
    elements: dict
    suboptions:
      name:
        description: Name of the config.
        type: str
        required: true
      target:
        description: Path in the container. A relative path is under C(/run/configs).
        type: str
      template:
        description:
          - Whether to expand placeholders for node, service and task attributes in the content.
        type: bool
        default: false
      uid:
        description: User ID that owns the file.
        type: int
        default: 0
      gid:
        description: Group ID that owns the file.
        type: int
        default: 0
      mode:
        description: Permissions of the file, as a quoted octal string.
        type: str
        default: "0444"
      version:
        description: Version of the config to use. V(0) means the latest.
        type: int
        default: 0
      follow:
        description: Whether a new version triggers a rollout.
        type: bool
        default: true
      pinned:
        description:
          The version that the service currently uses. This field is read-only, and is ignored on
          input.
        type: int
"""
