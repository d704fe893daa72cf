# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations


class ModuleDocFragment:
    """Documents the options of modules that build images."""

    DOCUMENTATION = r"""
options:
  builder:
    description:
      - Program that builds the images that have a C(build) key, on the host where the module runs.
      - If omitted, E(WARREN_BUILDER) decides. V(auto) is the first program that works.
    type: str
    choices: [auto, docker, podman, buildah]
    version_added: 0.3.0
  build_force:
    description:
      - Whether to build images even if the cluster has one from the same sources.
      - Check mode never builds, and assumes that a build yields another image.
    type: bool
    default: false
    version_added: 0.3.0
  build_pull:
    description: Whether to pull newer base images. Implies O(build_force).
    type: bool
    default: false
    version_added: 0.3.0
  build_no_cache:
    description: Whether to build without the builder's cache. Implies O(build_force).
    type: bool
    default: false
    version_added: 0.3.0
"""
