#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_component
short_description: Describe what a role installs on a host
version_added: 0.4.0
description:
  - Renders a role's steps on the control node, for M(warren.core.warren_install). It changes
    nothing, and does not connect to the host.
  - It reads the facts of M(warren.core.warren_preflight), and the variables C(warren_bundle) and
    C(warren_bundle_host_dir).
  - A step should not depend on a fact that the installation changes. Otherwise, the next run must
    connect to the host again to find out that nothing has changed.
  - This module is for Warren's roles. Its options can change in any release.
author:
  - The Warren authors (@warren)
options:
  name:
    description: The name of the component.
    type: str
    required: true
  validate:
    description:
      - An entry point in the role's argument specification, against which the variables are
        validated. This saves the task that Ansible would add for each role.
    type: str
  steps:
    description:
      - The first key of a step is its kind. Each step can have the condition C(when), and what must
        follow its change. That is a script to C(run), a unit to C(restart) or C(reload) if it is
        running, or the units that it C(outdates), which the playbook restarts.
      - C(steps) groups other steps, which inherit its options.
      - C(runtime) installs the portable runtime of this bundle. Without C(update), the host keeps
        the one that it has.
      - C(bundle) copies the host's part of this bundle to C(path). C(worker_only) omits the wheels
        that only a manager needs.
      - C(programs) copies this bundle's archive for a C(release), such as V(restic), to C(path).
      - C(packages) installs Debian packages, unless the host has the portable runtime. With
        C(from_host), they come from the host's repositories in either case. C(masked) keeps a new
        package from starting its unit. C(without) makes them optional, and is the warning.
      - C(environment) installs the agent, with C(worker_only) and with the options of
        M(warren.core.warren_venv).
      - C(file) writes one or several files from a C(template), or from C(content). It can have a
        C(mode), a validation command C(check), and C(backup).
      - C(copy) maps paths on the host to files on the control node. It can have a C(mode).
      - C(link) creates a symbolic link to C(target). C(absent) removes one or several paths.
      - C(directory) creates a directory for C(owner).
      - C(registries) writes containerd's files for these registries into C(root).
      - C(script) runs a shell script, unless the path C(creates) exists and has the optional
        C(line), or the path C(requires) is missing. Its input is the optional C(template).
      - C(images) imports images with the options of M(warren.core.warren_images) C(into) a unit.
      - C(unit) enables one or several units. C(started) is V(true), V(false) or V(on a node).
      - C(warning) prints a warning, and C(refusal) fails with a message.
    type: list
    elements: dict
    required: true
attributes:
  check_mode:
    description: Changes nothing, and so works the same way in check mode.
    support: full
  diff_mode:
    description: Changes nothing, and so has no differences.
    support: N/A
"""

EXAMPLES = r"""
- name: Describe the DNS server
  warren.core.warren_component:
    name: dns
    steps:
      - packages: [unbound]
        masked: true
      - file: /etc/systemd/system/warren-dns.service
        template: warren-dns.service.j2
        restart: warren-dns.service
      - unit: warren-dns.service
  register: __dns_component
"""

RETURN = r"""
name:
  description: The name of the component.
  returned: success
  type: str
steps:
  description: The steps for the host, as JSON.
  returned: success
  type: str
digest:
  description: The digest of the steps.
  returned: success
  type: str
sources:
  description: The paths on the control node of the files that the host may ask for, by name.
  returned: success
  type: dict
"""
