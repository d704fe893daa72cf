"""Keys and certificates made with the openssl command, as users make theirs.

The cryptography library refuses to create several of the kinds that Warren has to recognize.
"""

import subprocess
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

HOST = "shop.example"


@dataclass(frozen=True)
class Pair:
    """A certificate and its private key, as PEM."""

    certificate: bytes
    key: bytes


def openssl(command: str, **files: bytes) -> bytes:
    """Runs `openssl COMMAND` in a directory that holds the given files, and returns its output."""
    with TemporaryDirectory() as directory:
        for name, content in files.items():
            Path(directory, name).write_bytes(content)
        done = subprocess.run(
            ["openssl", *command.split()], cwd=directory, capture_output=True, check=False
        )
    assert done.returncode == 0, done.stderr
    return done.stdout


@cache
def a_pair(name: str, kind: str = "P-256", issuer: Pair | None = None, options: str = "") -> Pair:
    """Creates a certificate for the common name. It is self-signed unless it has an issuer."""
    key = _key(kind)
    command = f"req -x509 -key key -subj /CN={name} {options}"
    if issuer is None:
        return Pair(openssl(command, key=key), key)
    command += " -CA ca -CAkey ca_key"
    return Pair(openssl(command, key=key, ca=issuer.certificate, ca_key=issuer.key), key)


def a_leaf(kind: str = "P-256", issuer: Pair | None = None, options: str = "") -> Pair:
    """Creates a server certificate for HOST."""
    extensions = f"-addext subjectAltName=DNS:{HOST} -addext basicConstraints=CA:FALSE"
    return a_pair(HOST, kind, issuer, f"{extensions} {options}")


def a_bundle(leaf: Pair, *chain: Pair) -> bytes:
    """Returns the content of a secret: the leaf, the rest of the chain, and the leaf's key."""
    return b"".join((leaf.certificate, *(each.certificate for each in chain), leaf.key))


def _key(kind: str) -> bytes:
    """Creates a key of the kind `RSA-BITS`, `DSA-BITS`, `ED25519`, `ED448` or a curve name."""
    algorithm, _, bits = kind.partition("-")
    if algorithm == "RSA":
        return openssl(f"genpkey -algorithm RSA -pkeyopt rsa_keygen_bits:{bits}")
    if algorithm == "DSA":
        return openssl(f"dsaparam -genkey -noout {bits}")
    if algorithm.startswith("ED"):
        return openssl(f"genpkey -algorithm {algorithm}")
    return openssl(f"genpkey -algorithm EC -pkeyopt ec_paramgen_curve:{kind}")
