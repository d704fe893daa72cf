"""Manages local fleets of test hosts.

Run it as root from the repository root: `python3 -m tests.fleet up --hosts 3`.
"""

import argparse
import concurrent.futures
import dataclasses
import functools
import os
import sys
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TypeAlias, TypeVar

from tests.harness.fleet import (
    base,
    cgroups,
    cloud,
    fleets,
    host,
    inventory,
    locks,
    mirror,
    mounts,
    network,
    profiles,
    registry,
    ssh,
    wan,
)
from tests.harness.fleet.errors import FleetError
from tests.harness.fleet.fleets import Fleet, Host
from tests.harness.fleet.router import Router

Verbs: TypeAlias = "argparse._SubParsersAction[argparse.ArgumentParser]"
Result = TypeVar("Result")


def main(arguments: Sequence[str] | None = None) -> int:
    options = _parser().parse_args(arguments)
    try:
        if os.geteuid():
            raise FleetError("the local fleet requires root to create mounts, bridges and hosts")
        code: int = options.run(options)
    except FleetError as error:
        print(f"fleet: {error}", file=sys.stderr)
        return 1
    except KeyboardInterrupt:
        print("fleet: interrupted; run `up` to continue or `down` to clean up", file=sys.stderr)
        return 130
    return code


def up(options: argparse.Namespace) -> int:
    name = fleets.check_name(options.name)
    started = time.monotonic()
    with locks.held(name):
        fleet, wanted = _claim(options)
        hosts = [fleet.host(name) for name in wanted]
        for each in hosts:
            if not each.root.is_dir():
                base.ready(each.release, vm=each.vm, profile=each.profile)
        _connect(fleet)
        if options.behind_nat:
            Router(name).create(fleet, fleets.existing(options.behind_nat))
        ssh.create_key(fleet)
        _each(hosts, lambda each: host.create(fleet, each, compile_once=options.compile_once))
        ssh.write_config(fleet)
        if options.no_boot:
            print(f"fleet {name}: {len(hosts)} created, not booted")
            return 0
        changed = _each(hosts, lambda each: _ensure_running(fleet, each))
    done = f"{sum(changed)} booted" if any(changed) else "nothing to do"
    print(f"fleet {name}: {len(hosts)} up, {done} ({time.monotonic() - started:.1f} s)")
    return 0


def down(options: argparse.Namespace) -> int:
    """Removes the fleet's actual resources, because its state files may be missing or wrong.

    A failed step does not stop the others. All failures are reported at the end.
    """
    name = fleets.check_name(options.name)
    with locks.held(name):
        empty = Fleet(name=name, subnet=fleets.DEFAULT_SUBNET, hosts=())
        steps: list[Callable[[], None]] = [
            *(functools.partial(cgroups.kill, group) for group in sorted(cgroups.groups(name))),
            Router(name).remove,
            lambda: cloud.remove(name),
            lambda: network.remove(name, empty.bridge),
            lambda: host.clean_up(empty),
            lambda: mounts.remove_tree(empty.directory),
        ]
        left = [problem for step in steps if (problem := _problem(step))]
    if left:
        again = f"run `down --name {name}` again"
        raise FleetError(f"fleet {name}: removal is incomplete; {again}: {'; '.join(left)}")
    print(f"fleet {name}: removed")
    return 0


def _problem(step: Callable[[], None]) -> str:
    """Runs a step and returns its error message, or "" on success."""
    try:
        step()
    except (FleetError, OSError) as error:
        return str(error)
    return ""


def status(options: argparse.Namespace) -> int:
    if options.name:
        fleets.existing(options.name)
    for name in (options.name,) if options.name else fleets.names():
        fleet = fleets.load(name)
        if fleet is None:
            print(f"fleet {name}: incomplete; run `down --name {name}` to remove it")
            continue
        print(f"fleet {fleet.name}: {fleet.subnet}, files in {fleet.directory}")
        for each in fleet.hosts:
            system = (each.profile or each.release) + (" VM" if each.vm else "")
            print(f"  {each.name:4} {each.address:15} {system:11} {host.condition(each)}")
        print(f"  registry {registry.condition(fleet)}")
    return 0


def start(options: argparse.Namespace) -> int:
    return _on_host(options, _start_as_container if options.as_container else _ensure_running)


def stop(options: argparse.Namespace) -> int:
    return _on_host(options, host.stop)


def kill(options: argparse.Namespace) -> int:
    return _on_host(options, host.kill)


def open_shell(options: argparse.Namespace) -> int:
    fleet = fleets.existing(options.name)
    command = ssh.argv(fleet, fleet.host(options.host), *options.command)
    os.execvp(command[0], command)


def write_inventory(options: argparse.Namespace) -> int:
    fleet = fleets.existing(options.name)
    chosen = inventory.groups(fleet, _split(options.managers), _split(options.workers))
    out = Path(options.out or f"inventory/{fleet.name}")
    print(inventory.write(fleet, chosen, out))
    return 0


def set_link(options: argparse.Namespace) -> int:
    with locks.held(fleets.check_name(options.name)):
        fleet = fleets.existing(options.name)
        network.create(fleet)
        wan.create(fleet, wan.Link(round_trip_ms=options.round_trip, loss_percent=options.loss))
    return 0


def clean_cache(_: argparse.Namespace) -> int:
    base.remove_all()
    return 0


def registry_up(options: argparse.Namespace) -> int:
    with locks.held(options.name):
        fleet = fleets.existing(options.name)
        network.create(fleet)
        print(f"registry {registry.start(fleet, options.htpasswd)}")
    return 0


def registry_down(options: argparse.Namespace) -> int:
    with locks.held(options.name):
        registry.stop(fleets.existing(options.name))
    return 0


def registry_status(options: argparse.Namespace) -> int:
    print(f"registry {registry.condition(fleets.existing(options.name))}")
    return 0


def _connect(fleet: Fleet) -> None:
    """Provides the networks and the mirror that the fleet's hosts need."""
    network.create(fleet)
    cloud.create(fleet)
    mirror.start(fleet)


def _ensure_running(fleet: Fleet, each: Host) -> bool:
    """Boots the host if it is down, and returns True if it did."""
    if host.is_running(each) and ssh.answers(each):
        return False
    booted = not host.is_running(each)
    if booted:
        host.boot(fleet, each)
    host.wait_ready(fleet, each)
    return booted


def _start_as_container(fleet: Fleet, each: Host) -> None:
    if each.disk.exists():
        raise FleetError(f"{each.name} has already booted as a VM, so its files are on its disk")
    _ensure_running(fleet, dataclasses.replace(each, vm=False))


def _on_host(options: argparse.Namespace, act: Callable[[Fleet, Host], object]) -> int:
    with locks.held(fleets.check_name(options.name)):
        fleet = fleets.existing(options.name)
        _connect(fleet)
        act(fleet, fleet.host(options.host))
    return 0


def _claim(options: argparse.Namespace) -> tuple[Fleet, tuple[str, ...]]:
    """Saves the fleet, which reserves its subnet, and returns it with the requested host names."""
    with locks.held("subnets"):
        fleet = fleets.named(options.name, options.subnet)
        wanted = _wanted(options, fleet)
        fleet = fleets.extend(
            fleet, wanted, options.release, vm=options.vm, profile=options.profile
        )
        if options.behind_nat:
            fleet = dataclasses.replace(fleet, behind_nat=True)
        network.refuse_overlap(fleet)
        fleets.save(fleet)
    return fleet, wanted


def _wanted(options: argparse.Namespace, fleet: Fleet) -> tuple[str, ...]:
    """Returns the hosts to bring up: the requested ones, or the existing ones, or three new
    ones.
    """
    if options.names:
        return _split(options.names)
    if options.hosts is None and fleet.hosts:
        return tuple(each.name for each in fleet.hosts)
    return tuple(f"m{number}" for number in range(1, (options.hosts or 3) + 1))


def _split(names: str | None) -> tuple[str, ...]:
    return tuple(name.strip() for name in names.split(",")) if names else ()


def _each(hosts: Sequence[Host], act: Callable[[Host], Result]) -> list[Result]:
    """Runs `act` on all hosts concurrently. Raises the first failure after all have finished."""
    with concurrent.futures.ThreadPoolExecutor(max_workers=max(1, len(hosts))) as pool:
        return list(pool.map(act, hosts))


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python3 -m tests.fleet", description=__doc__)
    verbs = parser.add_subparsers(required=True, metavar="VERB")
    _add_fleet_verbs(verbs)
    _add_host_verbs(verbs)
    _add_registry_verbs(verbs)
    return parser


def _add_fleet_verbs(verbs: Verbs) -> None:
    verb = _verb(verbs, "up", up, "create missing hosts and boot stopped ones")
    verb.add_argument("--hosts", type=int, help="number of hosts, named m1, m2, ... (default 3)")
    verb.add_argument("--names", help="host names, such as m1,m2,w1; overrides --hosts")
    verb.add_argument("--release", choices=fleets.IMAGES, help="base image (default trixie)")
    verb.add_argument("--subnet", help=f"a private /24 (default {fleets.DEFAULT_SUBNET})")
    verb.add_argument(
        "--compile-once", action="store_true", help="new hosts keep the bytecode of Ansible modules"
    )
    verb.add_argument(
        "--vm", action="store_true", help="new hosts are virtual machines with Debian's kernel"
    )
    verb.add_argument(
        "--behind-nat", metavar="FLEET", help="new hosts reach that fleet through a NAT router"
    )
    verb.add_argument(
        "--profile", choices=profiles.BY_NAME, default="", help="new hosts resemble rented servers"
    )
    verb.add_argument("--no-boot", action="store_true", help="create the hosts without booting")
    _verb(verbs, "down", down, "remove the fleet completely")
    verb = _verb(verbs, "status", status, "show the state of fleets and their hosts")
    verb.set_defaults(name=None)
    verb = _verb(verbs, "inventory", write_inventory, "write an Ansible inventory")
    verb.add_argument("--out", help="directory for hosts.yml (default inventory/NAME)")
    verb.add_argument("--managers", help="m1,m2,m3 (default: the first three hosts)")
    verb.add_argument("--workers", help="m1,w1 (default: all hosts)")
    verb = _verb(verbs, "link", set_link, "delay packets between hosts, from their next start")
    verb.add_argument("--round-trip", type=float, required=True, help="in milliseconds")
    verb.add_argument("--loss", type=float, default=0, help="percent in each direction")
    _verb(verbs, "clean-cache", clean_cache, "remove the base images and the snapshots")


def _add_host_verbs(verbs: Verbs) -> None:
    for name, act, summary in (
        ("start", start, "boot a host"),
        ("stop", stop, "power a host off cleanly"),
        ("kill", kill, "cut a host's power"),
        ("ssh", open_shell, "open a shell on a host, or run a command there"),
    ):
        verb = _verb(verbs, name, act, summary)
        verb.add_argument("host", metavar="HOST")
        if act is start:
            verb.add_argument(
                "--as-container",
                action="store_true",
                help="boot a new VM's files as a container, to install software without emulation",
            )
        if act is open_shell:
            verb.add_argument("command", nargs=argparse.REMAINDER)


def _add_registry_verbs(verbs: Verbs) -> None:
    parser = verbs.add_parser("registry", help="manage the fleet's container registry")
    inner = parser.add_subparsers(required=True, metavar="VERB")
    verb = _verb(inner, "up", registry_up, "start the registry on the fleet's bridge")
    verb.add_argument("--htpasswd", metavar="USER:PASSWORD", help="require these credentials")
    _verb(inner, "down", registry_down, "stop the registry and keep its images")
    _verb(inner, "status", registry_status, "show the registry's state and address")


def _verb(
    verbs: Verbs, name: str, act: Callable[[argparse.Namespace], int], summary: str
) -> argparse.ArgumentParser:
    verb = verbs.add_parser(name, help=summary)
    verb.add_argument("--name", default="demo", help="fleet name (default demo)")
    verb.set_defaults(run=act)
    return verb
