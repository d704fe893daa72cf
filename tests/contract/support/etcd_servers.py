"""Runs a real etcd cluster on loopback addresses, with mutual TLS.

Each cluster has its own CA and a random /24 of 127.128/9, so several can run at once. Members are
numbered from 1. All methods block, so an asynchronous test calls the slow ones in a thread.
"""

import json
import secrets
import shutil
import signal
import ssl
import subprocess
from collections.abc import Sequence
from contextlib import closing
from http.client import HTTPException, HTTPSConnection
from pathlib import Path
from typing import Any, Self

from tests.contract.support import etcd_programs
from tests.contract.support.manager_processes import wait_until
from tests.harness import certificate_files

CLIENT_PORT = 22379
PEER_PORT = 22380
TIMING = ("--heartbeat-interval=50", "--election-timeout=500")
"""The timing that the `etcd` role configures."""
ROLE_LEASE_SECONDS = 1
"""The lease that managers get for the role's etcd. The default for any other etcd is 2 s."""


class EtcdCluster:
    """An etcd cluster that runs while the context is entered.

    `flags` are added to etcd's command line. A change takes effect when a member next starts.
    """

    def __init__(self, directory: Path, members: int = 3, flags: Sequence[str] = ()) -> None:
        self.directory = directory
        self.numbers = tuple(range(1, members + 1))
        self.flags = tuple(flags)
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        self._frozen: set[int] = set()
        self._programs = etcd_programs.selected()
        self._network = f"127.{128 + secrets.randbelow(127)}.{secrets.randbelow(256)}"
        directory.mkdir(parents=True, exist_ok=True)
        self._ca = certificate_files.a_pair(
            f"etcd-{self._network}", options="-addext keyUsage=critical,keyCertSign"
        )
        self.ca_file = directory / "ca.crt"
        self.ca_file.write_bytes(self._ca.certificate)
        self.cert_file, self.key_file = self.issue("warren")
        self._root_files = self.issue("root")
        # etcd checks a peer's source address, which is 127.0.0.1 for all of 127/8.
        self._member_files = self.issue("member", "127.0.0.1", *map(self.address, self.numbers))

    def __enter__(self) -> Self:
        try:
            self.heal()
        except BaseException:
            self.kill(*self.numbers)
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.kill(*self.numbers)
        self._delete_data()  # Each member preallocates 128 MB.

    def address(self, number: int) -> str:
        """Returns the member's IP address."""
        return f"{self._network}.{number}"

    def endpoint(self, number: int) -> str:
        """Returns the member's client URL."""
        return f"https://{self.address(number)}:{CLIENT_PORT}"

    @property
    def endpoints(self) -> list[str]:
        """The client URLs of all members."""
        return [self.endpoint(number) for number in self.numbers]

    @property
    def running(self) -> list[int]:
        """The members that are neither killed nor frozen."""
        return sorted(self.processes.keys() - self._frozen)

    def issue(self, name: str, *addresses: str) -> tuple[Path, Path]:
        """Returns the certificate and key files for a common name, which etcd takes as the user."""
        options = "-addext basicConstraints=CA:FALSE -addext extendedKeyUsage=clientAuth,serverAuth"
        if addresses:
            options += " -addext subjectAltName=" + ",".join(f"IP:{each}" for each in addresses)
        pair = certificate_files.a_pair(name, issuer=self._ca, options=options)
        certificate, key = self.directory / f"{name}.crt", self.directory / f"{name}.key"
        certificate.write_bytes(pair.certificate)
        key.write_bytes(pair.key)
        return certificate, key

    def write_settings(self, path: Path, prefix: str, **overrides: object) -> Path:
        """Atomically writes a manager's settings file. An override of None omits the key."""
        settings = {
            "endpoints": self.endpoints,
            "prefix": prefix,
            "ca_file": self.ca_file,
            "cert_file": self.cert_file,
            "key_file": self.key_file,
            **overrides,
        }
        path.parent.mkdir(parents=True, exist_ok=True)
        staged = path.with_suffix(".new")
        staged.write_text(
            "".join(
                f"{key} = {json.dumps(value, default=str)}\n"
                for key, value in settings.items()
                if value is not None
            )
        )
        return staged.replace(path)

    def start(self, *numbers: int) -> None:
        """Starts the members that have no process, without waiting until they serve."""
        for number in numbers:
            if number not in self.processes:
                with (self.directory / f"e{number}.log").open("ab") as log:
                    self.processes[number] = subprocess.Popen(
                        self._command(number), stdout=log, stderr=log, env={}
                    )

    def kill(self, *numbers: int) -> None:
        """Kills the members with SIGKILL."""
        killed = [self.processes.pop(number) for number in numbers if number in self.processes]
        for process in killed:
            process.kill()
        for process in killed:
            process.wait()
        self._frozen -= set(numbers)

    def freeze(self, *numbers: int) -> None:
        """Suspends the members. Their connections stay open, but they do not respond."""
        for number in numbers:
            self.processes[number].send_signal(signal.SIGSTOP)
        self._frozen |= set(numbers)

    def thaw(self, *numbers: int) -> None:
        """Resumes frozen members."""
        for number in numbers:
            self.processes[number].send_signal(signal.SIGCONT)
        self._frozen -= set(numbers)

    def heal(self) -> None:
        """Thaws and starts all members, and waits until each one knows the leader."""
        self.thaw(*self._frozen)
        self.start(*self.numbers)
        wait_until(
            lambda: all(self._has_gauge(each, "etcd_server_has_leader") for each in self.numbers),
            f"all etcd members have a leader; their logs are in {self.directory}",
        )

    def leader(self) -> int:
        """Waits until exactly one running member is etcd's leader, and returns its number."""

        def find() -> int | None:
            found = [n for n in self.running if self._has_gauge(n, "etcd_server_is_leader")]
            return found[0] if len(found) == 1 else None

        return wait_until(find, "etcd has a leader")

    def etcdctl(self, *arguments: str, member: int | None = None, stdin: bytes = b"") -> str:
        """Runs etcdctl as the user root against one member or all running ones."""
        endpoints = map(self.endpoint, [member] if member else self.running)
        certificate, key = self._root_files
        return _run(
            self._programs.etcdctl,
            f"--endpoints={','.join(endpoints)}",
            f"--cacert={self.ca_file}",
            f"--cert={certificate}",
            f"--key={key}",
            "--dial-timeout=10s",
            "--command-timeout=30s",
            *arguments,
            stdin=stdin,
        )

    def keys(self, prefix: str) -> list[str]:
        """Returns the sorted keys that have the prefix."""
        return self.etcdctl("get", "--prefix", "--keys-only", prefix).split()

    def revision(self) -> int:
        """Returns the current revision."""
        response: dict[str, Any] = json.loads(self.etcdctl("get", "/", "--write-out=json"))
        return int(response["header"]["revision"])

    def compact(self) -> None:
        """Discards all history."""
        try:
            self.etcdctl("compact", "--physical", str(self.revision()))
        except EtcdCommandFailed as error:
            if "required revision has been compacted" not in str(error):
                raise

    def save_snapshot(self) -> Path:
        """Saves etcd's own backup, and returns its file."""
        path = self.directory / f"snapshot-{self.revision()}.db"
        self.etcdctl("snapshot", "save", str(path), member=self.leader())
        return path

    def restore(self, snapshot: Path, *options: str) -> None:
        """Restarts all members from a backup.

        etcd's cluster ID stays the same, unless `options` include `--initial-cluster-token`.
        """
        self.kill(*self.numbers)
        self._delete_data()
        for number in self.numbers:
            identity = self._identity(number)
            _run(self._programs.etcdutl, "snapshot", "restore", snapshot, *identity, *options)
        self.heal()

    def _command(self, number: int) -> list[str]:
        certificate, key = self._member_files
        tls = (
            f"cert-file={certificate}",
            f"key-file={key}",
            f"trusted-ca-file={self.ca_file}",
            "client-cert-auth",
        )
        return [
            str(self._programs.etcd),
            *self._identity(number),
            f"--listen-peer-urls={self._peer_url(number)}",
            f"--listen-client-urls={self.endpoint(number)}",
            f"--advertise-client-urls={self.endpoint(number)}",
            *(f"--{side}{option}" for side in ("", "peer-") for option in tls),
            "--pre-vote",
            *TIMING,
            *self.flags,
        ]

    def _identity(self, number: int) -> list[str]:
        peers = ",".join(f"e{each}={self._peer_url(each)}" for each in self.numbers)
        return [
            f"--name=e{number}",
            f"--data-dir={self.directory}/e{number}",
            f"--initial-cluster={peers}",
            f"--initial-advertise-peer-urls={self._peer_url(number)}",
        ]

    def _peer_url(self, number: int) -> str:
        return f"https://{self.address(number)}:{PEER_PORT}"

    def _has_gauge(self, number: int, name: str) -> bool:
        """Returns True if the member serves clients and reports 1 for the metric."""
        context = ssl.create_default_context(cafile=self.ca_file)
        context.load_cert_chain(*self._root_files)
        connection = HTTPSConnection(self.address(number), CLIENT_PORT, timeout=2, context=context)
        try:
            with closing(connection):
                connection.request("GET", "/metrics")
                return f"\n{name} 1\n".encode() in connection.getresponse().read()
        except (OSError, HTTPException):
            return False

    def _delete_data(self) -> None:
        for number in self.numbers:
            shutil.rmtree(self.directory / f"e{number}", ignore_errors=True)


class EtcdCommandFailed(Exception):
    """etcdctl or etcdutl exited with an error."""


def _run(*command: str | Path, stdin: bytes = b"") -> str:
    done = subprocess.run(command, input=stdin, capture_output=True, env={}, check=False)
    if done.returncode != 0:
        raise EtcdCommandFailed(done.stderr.decode(errors="replace"))
    return done.stdout.decode(errors="replace")
