"""Creates signing keys, and builds APT repositories as the release workflow does."""

import os
import re
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from tests.harness import commands


@dataclass(frozen=True, slots=True, kw_only=True)
class Key:
    fingerprint: str
    private: str
    public: str


def a_key(passphrase: str = "") -> Key:
    """Creates a key of the kind that the documentation tells maintainers to create."""
    with tempfile.TemporaryDirectory() as home:
        options = ("--homedir", home, "--batch", "--pinentry-mode=loopback", "--armor")
        gpg = partial(commands.run, "gpg", *options, "--passphrase", passphrase)
        try:
            gpg("--quick-generate-key", "Warren tests", "ed25519", "sign", "never")
            return Key(
                fingerprint=re.findall(r"\b[0-9A-F]{40}\b", gpg("--list-keys").stdout)[0],
                private=gpg("--export-secret-keys").stdout,
                public=gpg("--export").stdout,
            )
        finally:
            commands.run("gpgconf", "--homedir", home, "--kill", "gpg-agent")


def build(packages: Path, repository: Path, key: Key) -> subprocess.CompletedProcess[str]:
    """Runs the tool with only the standard library, and returns its result even if it fails."""
    secrets = {"APT_SIGNING_KEY": key.private, "APT_FINGERPRINT": key.fingerprint}
    tool = (sys.executable, "-S", "tools/apt_repository.py")
    return commands.attempt(*tool, packages, repository, environment={**os.environ, **secrets})
