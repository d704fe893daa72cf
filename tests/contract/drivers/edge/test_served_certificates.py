"""Warren accepts a certificate only if the installed HAProxy completes a handshake with it."""

import socket
import ssl
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from warren.core.certificates import pem

from tests.contract.support import namespaces
from tests.harness.certificate_files import HOST, a_bundle, a_leaf, a_pair

CONFIGURATION = """
defaults
    mode http
    timeout client 10s
frontend https
    bind fd@{descriptor} ssl crt bundle.pem strict-sni ssl-min-ver TLSv1.2
"""


def with_key(kind: str) -> bytes:
    return a_bundle(a_leaf(kind, a_pair("root")))


def with_intermediate(kind: str, options: str = "") -> bytes:
    intermediate = a_pair("intermediate", kind, a_pair("root", "RSA-2048"), options)
    return a_bundle(a_leaf(issuer=intermediate), intermediate)


def with_root(kind: str, options: str = "") -> bytes:
    root = a_pair("root", kind, options=options)
    return a_bundle(a_leaf(issuer=root), root)


def with_signature(options: str) -> bytes:
    return a_bundle(a_leaf(issuer=a_pair("root", "RSA-2048"), options=options))


def is_served(bundle: bytes, directory: Path) -> bool:
    """Returns whether HAProxy completes a handshake with the bundle.

    HAProxy inherits the listening socket, so the handshake waits until it starts or exits.
    """
    namespaces.require("haproxy")
    (directory / "bundle.pem").write_bytes(bundle)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        (directory / "cfg").write_text(CONFIGURATION.format(descriptor=listener.fileno()))
        connection = socket.create_connection(listener.getsockname(), timeout=30)
        command = ["haproxy", "-db", "-f", "cfg"]
        process = subprocess.Popen(command, cwd=directory, pass_fds=[listener.fileno()])
    client = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    client.check_hostname, client.verify_mode = False, ssl.CERT_NONE
    try:
        with client.wrap_socket(
            connection, server_hostname=HOST, do_handshake_on_connect=False
        ) as tls:
            tls.do_handshake()
    except (ssl.SSLError, ConnectionError):
        return False
    finally:
        process.kill()
        process.wait()
    return True


@pytest.mark.parametrize(
    ("make", "argument"),
    [
        *((with_key, kind) for kind in ("RSA-2048", "P-256", "P-384", "P-521", "ED25519")),
        *((with_intermediate, kind) for kind in ("P-224", "brainpoolP256r1", "ED448")),
        *((with_signature, digest) for digest in ("-sha224", "-sigopt rsa_padding_mode:pss")),
        (lambda digest: with_root("P-256", digest), "-sha1"),
        (lambda digest: a_bundle(a_leaf(options=digest)), "-sha1"),
    ],
)
def test_what_is_accepted_is_served(
    make: Callable[[str], bytes], argument: str, tmp_path: Path
) -> None:
    value = make(argument)

    assert pem.validation_error(value, (HOST,)) == ""
    assert is_served(pem.load(value).text.encode(), tmp_path)


@pytest.mark.parametrize(
    ("make", "kind"),
    [
        *((with_key, kind) for kind in ("RSA-1024", "DSA-1024", "P-192", "P-224", "secp256k1")),
        *((with_key, kind) for kind in ("brainpoolP256r1", "sect283k1", "ED448")),
        *((with_intermediate, kind) for kind in ("RSA-1024", "DSA-1024", "P-192", "secp160r1")),
        (with_root, "RSA-1024"),
    ],
)
@pytest.mark.filterwarnings("ignore:DSA is deprecated")
def test_a_key_that_is_not_served_is_refused(
    make: Callable[[str], bytes], kind: str, tmp_path: Path
) -> None:
    value = make(kind)

    assert not is_served(value, tmp_path)
    assert " key" in pem.validation_error(value, (HOST,))


@pytest.mark.parametrize(
    "digest", ["-md5", "-sha1", "-ripemd160", "-sha1 -sigopt rsa_padding_mode:pss"]
)
def test_a_signature_that_debian_12_does_not_serve_is_refused(digest: str) -> None:
    """Debian 13 loads these, so the result of HAProxy depends on the host and is not compared."""
    assert "signed with" in pem.validation_error(with_signature(digest), (HOST,))
    assert "signed with" in pem.validation_error(with_intermediate("P-256", digest), (HOST,))
