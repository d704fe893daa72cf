"""Creates a temporary cluster on its own fleet for chaos tests.

Each manager's state is on a small ext4 file system in a file, so that a test can fill it safely.
The file is on the machine's disk, so syncs have their real cost.
"""

import contextlib
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

from warren.model.stores import StoreEngine

from tests.chaos.hosts import STATE
from tests.fleet import fleets, locks

ROOT = Path(__file__).resolve().parents[2]
SUBNETS = {"chaos": "10.83.0.0/24", "calm": "10.83.1.0/24"}
"""The subnet of each fleet. They differ so that both tests can run concurrently."""
HOSTS = ("m1", "m2", "m3")
DISK_MB = 128


@contextlib.contextmanager
def own(name: str, store: StoreEngine, *, keep: bool) -> Iterator[None]:
    """Runs three managers from the bundle, after removing anything left by an earlier run."""
    with locks.held(f"{name}-run"):
        try:
            build(name, store)
            yield
        finally:
            if not keep:
                fleet("down", name)


def build(name: str, store: StoreEngine) -> None:
    say("bundle")
    command("ansible-playbook", "bundle.yml")
    say("hosts")
    fleet("down", name)
    words = ("--hosts", str(len(HOSTS)), "--release", "trixie", "--subnet", SUBNETS[name])
    fleet("up", name, *words)
    for host in HOSTS:
        give_small_disk(name, host)
    inventory = ROOT / "inventory" / name
    fleet("inventory", name, "--out", str(inventory))
    values = {"warren_cluster_name": name, "warren_bundle": str(ROOT / "bundle")}
    if store is StoreEngine.ETCD:
        values["warren_store"] = store.value
        with (inventory / "hosts.yml").open("a") as groups:
            groups.write("warren_etcd:\n  children:\n    warren_managers:\n")
    (inventory / "group_vars").mkdir(parents=True, exist_ok=True)
    (inventory / "group_vars" / "all.yml").write_text(json.dumps(values))
    say("cluster")
    command("ansible-playbook", "-i", str(inventory), "site.yml")


def give_small_disk(name: str, host: str) -> None:
    """Mounts the file system from outside while the host is off, because it has no loop devices."""
    fleet("stop", name, host)
    root = fleets.existing(name).host(host).root
    image, place = root.parent / "disk.img", root / STATE.lstrip("/")
    place.mkdir(mode=0o700, parents=True)
    command("truncate", "--size", f"{DISK_MB}M", str(image))
    command("mkfs.ext4", "-q", "-m", "0", "-E", "root_owner=0:0", str(image))
    command("mount", "-o", "loop", str(image), str(place))
    (place / "lost+found").rmdir()
    place.chmod(0o700)
    fleet("start", name, host)


def fleet(verb: str, name: str, *arguments: str) -> str:
    return command("python3", "-m", "tests.fleet", verb, "--name", name, *arguments)


def command(*words: str) -> str:
    """Runs a command and returns its output. Exits with that output if it fails."""
    environment = {**os.environ, "ANSIBLE_CONFIG": str(ROOT / "ansible.cfg")}
    done = subprocess.run(
        words, capture_output=True, text=True, cwd=ROOT, env=environment, check=False
    )
    if done.returncode:
        print(done.stdout[-3000:], done.stderr[-3000:], sep="\n", file=sys.stderr)
        sys.exit(f"chaos: {' '.join(words)} failed with exit code {done.returncode}")
    return done.stdout


def say(text: str) -> None:
    print(f"chaos: {text}", file=sys.stderr, flush=True)
