"""Generates the key with which this manager authenticates to etcd.

The store role runs this with the agent's Python. The public key is written last.
"""

import os
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    PublicFormat,
)

DIRECTORY = Path("/etc/warren/etcd")


def main() -> None:
    os.umask(0o077)
    DIRECTORY.mkdir(exist_ok=True)
    key = ec.generate_private_key(ec.SECP256R1())
    write("manager.key", key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    write(
        "manager.pub",
        key.public_key().public_bytes(Encoding.PEM, PublicFormat.SubjectPublicKeyInfo),
    )


def write(name: str, content: bytes) -> None:
    draft = DIRECTORY / f".{name}.new"
    with draft.open("wb", buffering=0) as file:
        file.write(content)
        os.fsync(file.fileno())
    draft.replace(DIRECTORY / name)


if __name__ == "__main__":
    main()
