#!/usr/bin/python
# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

from __future__ import annotations

DOCUMENTATION = r"""
module: warren_restore
short_description: Restore a Warren cluster from a backup
version_added: 0.1.0
description:
  - Implements the steps of the C(restore.yml) playbook. Use that playbook instead of calling this
    module directly.
  - The backup's passphrase never leaves the control node. The host that becomes the first manager
    receives a copy that is encrypted with a one-time passphrase.
author:
  - The Warren authors (@warren)
options:
  state:
    description:
      - V(verified) verifies O(src) on the control node, and checks whether a manager of the
        original cluster still responds.
      - V(prepared) writes O(copy), encrypted with a one-time passphrase.
      - V(identified) returns the identity that this host will have in the cluster.
      - V(restored) restores the cluster with this host as its first manager, unless the host is
        already a member.
      - V(completed) restores the pushed images and the volumes that are missing from the cluster,
        and takes over from the original with O(take_over). It requires O(offsite).
      - V(inspected) returns what the cluster that was restored from O(src) still lacks. It connects
        with the context that has the cluster's name.
    type: str
    choices: [verified, prepared, identified, restored, completed, inspected]
    required: true
  src:
    description: Path of the backup or of its copy. Not used with O(state=identified).
    type: path
  passphrase:
    description:
      - Passphrase of O(src).
      - On the control node, defaults to the content of O(passphrase_file) or the value of
        E(WARREN_BACKUP_PASSPHRASE).
    type: str
  passphrase_file:
    description: Path of a file that contains the passphrase of O(src).
    type: path
  offsite:
    description:
      - The target of the scheduled backups of the state, with the options of
        M(warren.core.warren_state_backup). The backup is then read from there instead of O(src).
    type: dict
    version_added: 0.4.0
  at:
    description: With O(offsite), selects the latest backup before this time.
    type: str
    version_added: 0.4.0
  bundle:
    description: With O(offsite), a bundle that has restic, unless that is in the C(PATH).
    type: path
    version_added: 0.4.0
  take_over:
    description: Whether the cluster replaces the original. Used with O(state=completed).
    type: bool
    default: false
    version_added: 0.4.0
  copy:
    description: Path of the copy to write. Used with O(state=prepared).
    type: path
  marks:
    description:
      - Identifiers of the backups that existing members were restored from (see RV(mark)). If one
        matches O(src), an interrupted restore is being resumed, and its managers are expected to
        respond.
    type: list
    elements: str
    default: []
  addresses:
    description:
      Addresses to check for a running manager of the cluster, in addition to the managers recorded
      in O(src).
    type: list
    elements: str
    default: []
  name:
    description: Node name of this host. With O(state=completed), the name of the context.
    type: str
  roles:
    description: Roles of this host. Used with O(state=identified).
    type: list
    elements: str
    choices: [manager, worker]
    default: []
  hosts:
    description: The RV(host) value that O(state=identified) returned for each host of the cluster.
    type: list
    elements: dict
    default: []
    suboptions:
      name:
        description: Node name of the host.
        type: str
        required: true
      roles:
        description: Roles of the host.
        type: list
        elements: str
        required: true
      public_key:
        description: Public key of the host's mesh interface.
        type: str
        required: true
      address:
        description: Address at which other nodes reach the host.
        type: str
        required: true
  store:
    description:
      - Storage engine of the restored cluster, which can differ from that of the original. Used
        with O(state=restored).
      - V(etcd) requires C(/etc/warren/etcd.toml) on this host, with a prefix that is empty.
    type: str
    choices: [raft, etcd]
    default: raft
    version_added: 0.3.0
  files:
    description:
      - The names of the volume directories and image blobs on each host, by node name. With it,
        O(state=inspected) predicts the result of a restore instead of asking the cluster.
    type: dict
    version_added: 0.4.0
  inventories:
    description: Inventories that the commands in RV(missing) name. Used with O(state=inspected).
    type: list
    elements: str
    default: []
    version_added: 0.4.0
  config:
    description: Path of the agent's configuration file on this host.
    type: path
    default: /etc/warren/warren.toml
extends_documentation_fragment:
  - warren.core.attributes
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - O(state=prepared) writes a new copy on every run.
requirements:
  - python >= 3.11
  - The C(warren-cluster) Python package, from the C(agent) directory of this collection
seealso:
  - module: warren.core.warren_backup
"""

EXAMPLES = r"""
- name: Verify a backup
  warren.core.warren_restore:
    state: verified
    src: /srv/backups/demo-20260601T120000Z.backup
    passphrase_file: /root/warren-backup-passphrase
  delegate_to: localhost
  register: verified
"""

RETURN = r"""
backup:
  description: Metadata of the backup, as M(warren.core.warren_backup) returns it.
  returned: success with O(state=verified) or O(state=prepared)
  type: dict
damaged:
  description:
    Errors for secrets in the backup that cannot be decrypted. Tasks that use these secrets will not
    start, but everything else can be restored.
  returned: success with O(state=verified)
  type: list
  elements: str
mark:
  description:
    Identifier of the backup. Hosts that were restored from it record this value, for use in
    O(marks).
  returned: success with O(state=verified)
  type: str
resumed:
  description: Whether a host has already been restored from this backup.
  returned: success with O(state=verified)
  type: bool
living:
  description:
    Addresses at which a manager of the original cluster still responds. Empty when an interrupted
    restore is resumed.
  returned: success with O(state=verified)
  type: list
  elements: str
lost_nodes:
  description: Names of the nodes in the backup.
  returned: success with O(state=verified)
  type: list
  elements: str
keepalive_peers:
  description:
    - The C(warren_keepalive_peers) of each node in the backup, by name. It is V(all) if the node's
      agent was too old to report it.
  returned: success with O(state=verified)
  type: dict
  version_added: 0.4.0
missing:
  description: A line for each item that the cluster lacks, and for each command that supplies it.
  returned: success with O(state=inspected)
  type: list
  elements: str
  version_added: 0.4.0
restored:
  description: A line for each image and volume that was restored.
  returned: success with O(state=completed)
  type: list
  elements: str
  version_added: 0.4.0
once:
  description: One-time passphrase of the copy. Treat it as a secret.
  returned: success with O(state=prepared)
  type: str
host:
  description:
    Identity of this host, for use in O(hosts). In check mode, a host without a mesh key has an
    empty C(public_key).
  returned: success with O(state=identified)
  type: dict
membership:
  description: The membership information stored on this host.
  returned: success with O(state=restored)
  type: dict
duration:
  description: Time that the module took, in seconds.
  returned: always
  type: float
error:
  description:
    - The error class, such as V(InvalidInput), V(NotFound), V(Conflict), V(Unavailable) or
      V(WaitFailed).
  returned: failure
  type: str
path:
  description: Path of the invalid field, such as V(web.ports[0].target), if the error concerns one.
  returned: failure
  type: str
"""

import os
import platform
import shutil
import tarfile
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils import architectures, imports
from ansible_collections.warren.core.plugins.module_utils.api.warren import require_warren, run
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import membership

try:
    from warren.bootstrap import backups
    from warren.model.errors import FailedPrecondition
    from warren.model.nodes import NodeRole
    from warren.model.services import Secret
except ImportError as error:
    imports.failed(error)

READING = ("verified", "prepared", "inspected")
"""The states that read the backup on the control node."""


def main() -> None:
    """Runs the module."""
    roles = ["manager", "worker"]
    host = {
        "name": {"type": "str", "required": True},
        "roles": {"type": "list", "elements": "str", "required": True},
        "public_key": {"type": "str", "required": True, "no_log": False},
        "address": {"type": "str", "required": True},
    }
    states = {
        "verified": verify,
        "prepared": prepare_copy,
        "identified": identify_host,
        "restored": restore_first_manager,
        "completed": complete,
        "inspected": inspect,
    }
    module = AnsibleModule(
        {
            "state": {"type": "str", "choices": list(states), "required": True},
            "src": {"type": "path"},
            "passphrase": {"type": "str", "no_log": True},
            "passphrase_file": {"type": "path", "no_log": False},
            "offsite": {"type": "dict"},
            "at": {"type": "str"},
            "bundle": {"type": "path"},
            "take_over": {"type": "bool", "default": False},
            "copy": {"type": "path"},
            "marks": {"type": "list", "elements": "str", "default": []},
            "addresses": {"type": "list", "elements": "str", "default": []},
            "name": {"type": "str"},
            "roles": {"type": "list", "elements": "str", "choices": roles, "default": []},
            "hosts": {"type": "list", "elements": "dict", "default": [], "options": host},
            "store": {"type": "str", "choices": ["raft", "etcd"], "default": "raft"},
            "files": {"type": "dict"},
            "inventories": {"type": "list", "elements": "str", "default": []},
            "config": {"type": "path", "default": membership.CONFIG_PATH},
        },
        required_if=[
            *(("state", each, ["src", "offsite"], True) for each in READING),
            ("state", "prepared", ["copy"]),
            ("state", "completed", ["offsite"]),
            ("state", "identified", ["name", "roles"]),
            ("state", "restored", ["src", "name", "hosts"]),
        ],
        mutually_exclusive=[("passphrase", "passphrase_file")],
        supports_check_mode=True,
    )
    require_warren(module)

    def perform() -> dict[str, Any]:
        if not module.params["offsite"]:
            return states[module.params["state"]](module)
        with _offsite_options(module):
            return states[module.params["state"]](module)

    run(module, perform)


@contextmanager
def _offsite_options(module: AnsibleModule) -> Iterator[None]:
    """Adds the `repository` to the options during the block, and a fetched backup as `src`."""
    # The other states must also load with an older agent.
    from ansible_collections.warren.core.plugins.module_utils.api import (
        backup_targets,
        declarations,
    )
    from warren.bootstrap import offsite
    from warren.drivers.restic.repository import Repository

    given = module.params
    declarations.mask_secrets(module, {"backup_targets": [given["offsite"]]})
    target = offsite.target_from(given["offsite"])
    with tempfile.TemporaryDirectory(prefix="warren-restore.") as scratch:
        repository = Repository(_restic(given["bundle"], Path(scratch)), target)
        added: dict[str, Any] = {"repository": repository}
        if given["state"] in READING:
            at = backup_targets.parse_time(given["at"], "warren_restore_at")
            marks, src = (
                [each.strip() for each in given["marks"]],
                Path(scratch, offsite.STATE_FILE),
            )
            offsite.fetch_state(repository, src, at=at, marks=marks)
            added |= {"src": str(src), "passphrase": target.password}
        module.params = given | added
        try:
            yield
        finally:
            module.params = given  # Ansible returns them with the result.


def _restic(bundle: str | None, scratch: Path) -> Path:
    """Unpacks the bundle's restic if it runs on this machine, and finds another one otherwise."""
    if bundle and platform.system() == "Linux":
        with suppress(bundle_files.BundleError):
            architecture = architectures.normalized(platform.machine())
            archive = bundle_files.programs(Path(bundle), bundle_files.RESTIC, architecture)
            with tarfile.open(archive) as opened:
                opened.extraction_filter = getattr(tarfile, "data_filter", None)
                opened.extractall(scratch)
            return scratch / "bin/restic"
    if found := shutil.which("restic"):
        return Path(found)
    raise FailedPrecondition("the control node needs restic 0.17 or later in its PATH")


def verify(module: AnsibleModule) -> dict[str, Any]:
    """Verifies the backup and checks which managers of its cluster still respond."""
    from warren.bootstrap import restore

    params = module.params
    checked, state = backups.read(Path(params["src"]), _passphrase(params))
    for damage in checked.damaged:
        module.warn(f"{params['src']}: {damage}; everything else can be restored")
    if state.peerings:
        module.warn(
            f"the peerings with {', '.join(sorted(state.peerings))} are restored as paused; if "
            "this cluster replaces the original, run peering.yml or `warren peering resume NAME`"
        )
    mark = restore.identity_of(checked.head)
    resumed = mark in [each.strip() for each in params["marks"]]
    return {
        "changed": False,
        "backup": backups.described(checked),
        "damaged": list(checked.damaged),
        "mark": mark,
        "resumed": resumed,
        "living": [] if resumed else list(restore.living(state, params["addresses"])),
        "lost_nodes": sorted(node.spec.name for node in state.nodes.values()),
        "keepalive_peers": {
            node.spec.name: node.description.keepalive_peers or "all"
            for node in state.nodes.values()
        },
    }


def prepare_copy(module: AnsibleModule) -> dict[str, Any]:
    """Writes a copy of the backup that is encrypted with a one-time passphrase."""
    params = module.params
    src = Path(params["src"])
    one_time_passphrase = ""
    if not module.check_mode:
        one_time_passphrase = backups.rewrap(src, _passphrase(params), Path(params["copy"]))
    return {
        "changed": True,
        "backup": backups.described(backups.check(src)),
        "once": one_time_passphrase,
    }


def identify_host(module: AnsibleModule) -> dict[str, Any]:
    """Returns this host's identity in the cluster, and creates its mesh key if it has none."""
    from warren.drivers.mesh_key import public_key

    config = membership.read_config(module.params["config"])
    is_new = not config.mesh_key_path.exists()
    return {
        "changed": is_new,
        "host": {
            "name": module.params["name"],
            "roles": module.params["roles"],
            "public_key": "" if is_new and module.check_mode else public_key(config.mesh_key_path),
            "address": config.advertise_address,
        },
    }


def restore_first_manager(module: AnsibleModule) -> dict[str, Any]:
    """Restores the cluster with this host as its first manager, unless it is already a member."""
    from warren.bootstrap import restore

    params = module.params
    before = membership.read_membership(params["config"])
    if before:
        return {"changed": False, "membership": before}
    store = membership.store_arguments(params["config"], params["store"], check=module.check_mode)
    if module.check_mode:
        return {"changed": True, "membership": before}
    hosts = [
        restore.Host(
            name=host["name"],
            roles=tuple(NodeRole(role) for role in host["roles"]),
            public_key=host["public_key"],
            address=host["address"],
        )
        for host in params["hosts"]
    ]
    config = membership.read_config(params["config"])
    member = restore.restore_cluster(
        config,
        Path(params["src"]),
        Secret(params["passphrase"] or ""),
        params["name"],
        hosts,
        **store,
    )
    return {"changed": True, "membership": membership.report(member)}


def complete(module: AnsibleModule) -> dict[str, Any]:
    """Restores the missing images and volumes. It takes over only if all have succeeded."""
    from warren.bootstrap import offsite
    from warren.client import connect

    params, dry_run = module.params, module.check_mode
    with connect(context=params["name"]) as client:
        results = [
            *offsite.restore_images(client, params["repository"], dry_run=dry_run),
            *offsite.restore_volumes(client, dry_run=dry_run),
        ]
        if errors := [str(each) for each in results if not isinstance(each, str)]:
            raise FailedPrecondition("; ".join(errors))
        took_over = params["take_over"] and client.take_over(dry_run=dry_run)
    return {"changed": bool(results) or took_over, "restored": results}


def inspect(module: AnsibleModule) -> dict[str, Any]:
    """Returns what the restored cluster lacks, or would lack."""
    from warren.bootstrap import offsite, restore_report
    from warren.client import connect

    params = module.params
    checked, state = backups.read(Path(params["src"]), _passphrase(params))
    commands = restore_report.Commands(
        context=checked.head.cluster,
        inventories=tuple(params["inventories"]),
        is_checkout=Path("restore-volume.yml").exists(),
    )
    if params["files"] is not None:
        gaps = restore_report.predict(state, params["files"], os.environ.get("USER", "operator"))
    else:
        with connect(context=commands.context) as client:
            gaps = restore_report.observe(client, state)
    if module.check_mode and params["offsite"]:
        stored = offsite.stored_images(params["repository"])
        gaps = replace(
            gaps,
            volumes=tuple(each for each in gaps.volumes if not offsite.is_restorable(each)),
            images=tuple(each for each in gaps.images if each.image.digest not in stored),
            is_paused=gaps.is_paused and not params["take_over"],
        )
    return {"changed": False, "missing": list(restore_report.lines(gaps, commands))}


def _passphrase(params: dict[str, Any]) -> Any:
    if params["passphrase"]:
        return Secret(params["passphrase"])
    return backups.passphrase_from(params["passphrase_file"] or "")


if __name__ == "__main__":
    main()
