"""Sends requests for a host name directly to ingress nodes, and creates certificates for it."""

import subprocess
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from tests.harness.commands import run


@dataclass(frozen=True, slots=True, kw_only=True)
class OwnCertificate:
    """A self-signed certificate."""

    path: Path
    pem: bytes
    """The certificate and its key, in the format of a TLS secret."""


def own_certificate(directory: Path, host: str, name: str) -> OwnCertificate:
    path, key = directory / f"{name}.pem", directory / f"{name}.key"
    kind = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")
    subject = ("-subj", f"/CN={host}", "-addext", f"subjectAltName=DNS:{host}")
    run("openssl", "req", "-x509", *kind, *subject, "-out", str(path), "-keyout", str(key))
    return OwnCertificate(path=path, pem=path.read_bytes() + key.read_bytes())


def request_via(address: str, url: str, *options: str) -> str:
    """Requests the URL from a node with curl `options`. Returns the body, or "" on failure."""
    there = ("--connect-to", f"{urlsplit(url).hostname}::{address}:")
    command = ("curl", "--silent", "--fail", "--max-time", "2", *there, *options, url)
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout


def all_answer(addresses: Iterable[str], url: str, *options: str) -> bool:
    return all(request_via(address, url, *options) for address in addresses)
