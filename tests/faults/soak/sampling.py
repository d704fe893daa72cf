"""Samples the hosts' resource usage and copies their journals into the run's directory."""

import json
import shlex
import subprocess
import time
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path

from warren.client.client import Client
from warren.client.connection import Connection
from warren.model.errors import WarrenError

from tests.faults.chaos.hosts import Hosts
from tests.faults.soak.trends import Sample

INTERVAL_SECONDS = 20.0
PROBE = f"python3 -IS -c {shlex.quote(Path(__file__).with_name('probe.py').read_text())}"
JOURNAL = "journalctl -q -u 'warren-*' -u containerd -o short-iso-precise --show-cursor"


class Sampler:
    def __init__(self, hosts: Hosts, connection: Connection, directory: Path) -> None:
        self.samples: list[Sample] = []
        self._hosts, self._connection, self._directory = hosts, connection, directory
        self._began = time.time()
        self._positions = dict.fromkeys(hosts.addresses, f"--since=@{self._began:.0f}")

    def record(self, host: str) -> None:
        """Adds a sample and the new journal lines, unless a fault keeps the host from answering."""
        with suppress(RuntimeError, subprocess.TimeoutExpired):
            sample = self.probe(host)
            self.samples.append(sample)
            with (self._directory / "samples.jsonl").open("a") as file:
                file.write(json.dumps(asdict(sample)) + "\n")
            self.copy_journal(host)

    def probe(self, host: str) -> Sample:
        measured = json.loads(self._hosts.run(host, PROBE))
        at = round(time.time() - self._began, 1)
        return Sample(at=at, host=host, leads=self._leader() == host, **measured)

    def copy_journal(self, host: str) -> Path:
        """Appends the new lines of a host's journal to its copy, and returns the copy's path."""
        output = self._hosts.run(host, f"{JOURNAL} {self._positions[host]}")
        lines, _, cursor = output.rpartition("-- cursor: ")
        path = self._directory / f"{host}.log"
        with path.open("a") as file:
            file.write(lines)
        if lines:
            self._positions[host] = f"--after-cursor={shlex.quote(cursor.strip())}"
        return path

    def _leader(self) -> str:
        with suppress(WarrenError), Client(self._connection, timeout=5.0) as client:
            return client.get_cluster(stale=True).leader
        return ""
