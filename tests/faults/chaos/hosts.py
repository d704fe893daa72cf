"""Runs scripts on the fleet's managers over ssh, and cleans up after faults."""

import json
import shlex
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from tests.harness.fleet import fleets

UNIT = "warren-manager"
ETCD_UNIT = "warren-etcd"
STATE = "/var/lib/warren"
RAFT = f"{STATE}/raft"
FILLER = f"{STATE}/filler"
TABLE = "inet chaos"

MOMENT = "date +%s.%N"
"""A command that prints the current time, on the clock that all hosts share with this machine."""
KILL_DELAY = 1.0
"""The seconds that ssh needs at most to prepare a simultaneous kill on all hosts."""


def find_pid(unit: str) -> str:
    """Returns a command that sets `pid` to the unit's process, and exits if it has none."""
    return f"pid=$(systemctl show -p MainPID --value {unit}); [ $pid -gt 0 ] || exit 1"


class Hosts:
    """The managers and their addresses."""

    def __init__(self, fleet: str) -> None:
        directory = fleets.STATE / fleet
        self._config = directory / "ssh_config"
        known = json.loads((directory / "hosts.json").read_text())["hosts"]
        self.addresses: dict[str, str] = {host["name"]: host["address"] for host in known}
        self._offset = time.time() - time.monotonic()

    def run(self, host: str, script: str, *, check: bool = True) -> str:
        """Runs a shell script on a host and returns its output."""
        command = ["ssh", "-F", str(self._config), "-o", "ControlMaster=auto", "-o"]
        command += ["ControlPersist=60s", host, script]
        done = subprocess.run(command, capture_output=True, text=True, timeout=90, check=False)
        if check and done.returncode:
            raise RuntimeError(f"{host}: {script!r} failed: {done.stderr.strip()}")
        return done.stdout

    def run_all(self, script: str, *, check: bool = True) -> dict[str, str]:
        """Runs a shell script on all hosts concurrently."""
        with ThreadPoolExecutor(max_workers=len(self.addresses)) as pool:
            outputs = pool.map(lambda host: self.run(host, script, check=check), self.addresses)
            return dict(zip(self.addresses, outputs, strict=True))

    def moment(self, output: str) -> float:
        """Converts the `MOMENT` on a script's first output line to this process's monotonic
        clock.
        """
        return float(output.split("\n", 1)[0]) - self._offset

    def kill_together(self, units: Sequence[tuple[str, str]], delay: float = KILL_DELAY) -> float:
        """Kills each (host, unit) after `delay` seconds, and returns the time of the last kill."""
        wait = f"sleep $(date +%s.%N | awk '{{print {time.time() + delay:.6f} - $1}}')"

        def kill(host: str, unit: str) -> float:
            script = f"{find_pid(unit)}; {wait}; {MOMENT}; kill -KILL $pid"
            return self.moment(self.run(host, script))

        with ThreadPoolExecutor(max_workers=len(units)) as pool:
            return max(pool.map(lambda each: kill(*each), units))

    @contextmanager
    def suspended(self, host: str, unit: str) -> Iterator[float]:
        """Suspends a unit's process within the context, and yields the start time."""
        yield self.moment(self.run(host, f"{find_pid(unit)}; {MOMENT}; kill -STOP $pid"))
        self.run(host, f"{find_pid(unit)}; kill -CONT $pid")

    @contextmanager
    def dropping(self, host: str, matches: Mapping[str, Sequence[str]]) -> Iterator[float]:
        """Drops the matching packets of each nftables hook, and yields the start time."""
        rules = f"table {TABLE} {{\n"
        for hook, expressions in matches.items():
            drops = " ".join(f"{each} drop;" for each in expressions)
            rules += f"chain {hook} {{ type filter hook {hook} priority -300; {drops} }}\n"
        yield self.moment(self.run(host, f"{MOMENT}; echo {shlex.quote(rules + '}')} | nft -f -"))
        self.run(host, f"nft delete table {TABLE}")

    def pull_up(self) -> None:
        """Reverts whatever remains of any fault."""
        self.run_all(
            f"nft delete table {TABLE} 2>/dev/null; rm -f {FILLER}; "
            f"for unit in {ETCD_UNIT} {UNIT}; do "
            "systemctl kill -s CONT $unit; systemctl start $unit; done",
            check=False,
        )

    def have_small_disks(self) -> bool:
        """Returns True if every manager's state is on a separate file system that may be filled."""
        asked = f"mountpoint -q {STATE} && echo yes || true"
        return all(answer.strip() == "yes" for answer in self.run_all(asked).values())
