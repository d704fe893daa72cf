# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Issues the certificates of Warren's etcd, with the openssl that is installed with it."""

from __future__ import annotations

import tempfile
import time
from pathlib import Path
from typing import NamedTuple

from ansible_collections.warren.core.plugins.module_utils.etcd import etcd_host
from ansible_collections.warren.core.plugins.module_utils.etcd.etcd_host import EtcdError

CA_DAYS = 30 * 365
CLOCK_SKEW_SECONDS = 3600


class Subject(NamedTuple):
    name: str
    public_key: str
    address: str = ""
    """The IP address of a server. A subject without one can only be a client."""


def new_key() -> str:
    return _openssl("genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256")


def public_key(key: Path) -> str:
    return _openssl("pkey", "-in", key, "-pubout")


def new_ca(key: Path) -> str:
    extensions = "basicConstraints=critical,CA:TRUE,pathlen:0\nkeyUsage=critical,keyCertSign\n"
    return _certificate("Warren etcd CA", CA_DAYS, extensions, "-key", key)


def issue(subject: Subject, days: int) -> str:
    """Returns a new certificate from the CA on this host."""
    server = f",serverAuth\nsubjectAltName=IP:{subject.address}" if subject.address else ""
    extensions = (
        "basicConstraints=critical,CA:FALSE\nkeyUsage=critical,digitalSignature\n"
        f"extendedKeyUsage=clientAuth{server}\n"
    )
    signer = ("-CA", etcd_host.CONFIG / "ca.crt", "-CAkey", etcd_host.CONFIG / "ca.key")
    with tempfile.NamedTemporaryFile("w", buffering=1) as key:
        key.write(subject.public_key)
        return _certificate(subject.name, days, extensions, *signer, "-force_pubkey", key.name)


def is_current(certificate: str, subject: Subject, days: int) -> bool:
    """Returns True if the CA issued the certificate to the subject, and half of `days` remain."""
    ca = ("-trusted", etcd_host.CONFIG / "ca.crt")
    later = ("-attime", str(int(time.time()) + days * 86400 // 2))
    address = ("-verify_ip", subject.address) if subject.address else ()
    try:
        _openssl("verify", *ca, *later, *address, stdin=certificate)
        shown = _openssl("x509", "-noout", "-subject", "-pubkey", stdin=certificate)
    except EtcdError:
        return False
    return shown == f"subject=CN={subject.name}\n{subject.public_key}"


def _certificate(name: str, days: int, extensions: str, *signer: str | Path) -> str:
    start = time.strftime("%Y%m%d%H%M%SZ", time.gmtime(time.time() - CLOCK_SKEW_SECONDS))
    options = ("-subj", f"/CN={name}", "-not_before", start, "-days", str(days))
    return _openssl("x509", "-new", *options, *signer, "-extfile", "/dev/stdin", stdin=extensions)


def _openssl(*arguments: str | Path, stdin: str = "") -> str:
    return etcd_host.run(etcd_host.PROGRAMS / "bin/openssl", *arguments, stdin=stdin)
