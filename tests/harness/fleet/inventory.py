"""Writes a fleet's Ansible inventory, for `ansible-playbook -i` and Molecule."""

import dataclasses
from pathlib import Path

from tests.harness.fleet import fleets
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet, Host


@dataclasses.dataclass(frozen=True, slots=True, kw_only=True)
class Groups:
    """The manager and worker hosts. A host may be in both groups."""

    managers: tuple[str, ...]
    workers: tuple[str, ...]


def groups(fleet: Fleet, managers: tuple[str, ...], workers: tuple[str, ...]) -> Groups:
    """Returns the groups. By default, the first three hosts are managers and all are workers."""
    for name in (*managers, *workers):
        fleet.host(name)
    everyone = tuple(host.name for host in fleet.hosts)
    if not everyone:
        raise FleetError(f"fleet {fleet.name} has no hosts")
    return Groups(managers=managers or everyone[:3], workers=workers or everyone)


def render(fleet: Fleet, groups: Groups) -> str:
    """Returns the inventory as YAML. A host's variables appear where it is first listed."""
    lines = ["---", f"# Written by `python3 -m tests.fleet inventory --name {fleet.name}`."]
    seen: set[str] = set()
    for title, names in (("warren_managers", groups.managers), ("warren_workers", groups.workers)):
        lines += [f"{title}:", "  hosts:"]
        for name in names:
            lines += [f"    {name}:"] if name in seen else _host(fleet.host(name))
            seen.add(name)
    # The variables go in a separate group, because `all` would also apply to localhost.
    lines += ["warren_fleet:", "  children:", "    warren_managers:", "    warren_workers:"]
    lines += ["  vars:", *_variables(fleet)]
    return "\n".join(lines) + "\n"


def write(fleet: Fleet, groups: Groups, directory: Path) -> Path:
    directory.mkdir(parents=True, exist_ok=True)
    path = directory / "hosts.yml"
    fleets.write_atomically(path, render(fleet, groups))
    return path


def _host(host: Host) -> list[str]:
    return [f"    {host.name}:", f"      ansible_host: {host.address}"]


def _variables(fleet: Fleet) -> list[str]:
    return [
        "    ansible_user: root",
        "    ansible_python_interpreter: /usr/bin/python3",
        f"    ansible_ssh_private_key_file: {fleet.key}",
        f"    ansible_ssh_common_args: -F {fleet.ssh_config}",
    ]
