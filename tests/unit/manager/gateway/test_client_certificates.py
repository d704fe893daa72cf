"""Tests clients with trusted and untrusted certificates."""

import asyncio
import socket
import ssl
import subprocess
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.manager.api.certificates import node_ca
from warren.manager.context import cluster_of
from warren.manager.gateway import identity, logins
from warren.pki import certificates
from warren.pki.certificates import ClusterCa

from tests.unit.manager.gateway.gateway_kit import PORT, Site

NOW = datetime.now(UTC)
UNTRUSTED = (
    "the client certificate has expired or was not issued by this cluster's CA; sign in with "
    "`warren ui`, or provide a token"
)


def operator_pem(authority: ClusterCa, signed: datetime = NOW) -> str:
    key = certificates.new_key()
    request = certificates.signing_request(key, "carl")
    return key + certificates.sign_operator(authority, request, name="carl", now=signed)


def untrusted_pems(own: ClusterCa) -> dict[str, str]:
    other = certificates.create_ca("other", "firm", NOW)
    namesake = certificates.create_ca(own.cluster_id, "warren", NOW)
    return {
        "another CA": operator_pem(other),
        "another CA, with its chain": operator_pem(other) + other.certificate,
        "self-signed": other.key + other.certificate,
        "a CA with the same name": operator_pem(namesake) + namesake.certificate,
        "the right issuer, signed by another key": operator_pem(replace(own, key=other.key)),
        "expired": operator_pem(own, NOW - timedelta(days=400)),
    }


def own_authority(site: Site) -> ClusterCa:
    return node_ca(cluster_of(site.manager.context.store.state))


async def test_an_untrusted_certificate_is_ignored(site: Site, tmp_path: Path) -> None:
    file, pems, found = tmp_path / "client.pem", untrusted_pems(own_authority(site)), {}

    for kind, pem in pems.items():
        file.write_text(pem)
        with_token = await site.ask("GET", "/session", certificate=str(file))
        alone = await site.ask("GET", "/session", certificate=str(file), authorization="")
        found[kind] = with_token.body.get("name"), alone.status, alone.body.get("message")

    assert found == dict.fromkeys(pems, ("anna", 401, UNTRUSTED))


@pytest.mark.parametrize("version", ["-tls1_2", "-tls1_3"])
async def test_the_certificate_request_names_the_cluster_ca(site: Site, version: str) -> None:
    command = ["openssl", "s_client", version, "-connect", f"{site.address}:{PORT}"]

    done = await asyncio.to_thread(
        subprocess.run, command, input="", capture_output=True, text=True, timeout=20
    )

    names = done.stdout.partition("Acceptable client certificate CA names\n")[2]
    assert "warren CA" in names.partition("\n")[0]


@pytest.mark.parametrize("version", [ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3])
async def test_a_client_that_offers_its_last_session_keeps_its_identity(
    site: Site, tmp_path: Path, version: ssl.TLSVersion
) -> None:
    file = tmp_path / "client.pem"
    file.write_text(operator_pem(own_authority(site)))
    context = ssl.create_default_context(cafile=site.ca)
    context.maximum_version = version
    context.load_cert_chain(file)

    def ask(session: ssl.SSLSession | None) -> tuple[bytes, ssl.SSLSession | None]:
        plain = socket.create_connection((site.address, PORT), timeout=10)
        with context.wrap_socket(plain, server_hostname=site.address, session=session) as client:
            client.sendall(site.head("GET", "/session", authorization="", connection="close"))
            return b"".join(iter(client.recv, b"")), client.session

    first, session = await asyncio.to_thread(ask, None)
    second, _ = await asyncio.to_thread(ask, session)

    assert b'"name":"carl"' in first
    assert b'"name":"carl"' in second


async def test_both_cas_are_trusted_during_a_rotation(site: Site, tmp_path: Path) -> None:
    old, new = tmp_path / "old.pem", tmp_path / "new.pem"
    old.write_text(operator_pem(own_authority(site)))
    cluster = cluster_of(site.manager.context.store.state)
    successor = certificates.create_ca(cluster.id, "warren", NOW)
    new.write_text(operator_pem(successor))
    both = replace(cluster, ca_certificate=cluster.ca_certificate + successor.certificate)
    listener = site.manager.manager.gateway._listener
    assert listener is not None

    listener.tls = identity.tls(site.manager.context, both, NOW)

    for file in (old, new):
        said = await site.ask("GET", "/session", certificate=str(file), authorization="")
        assert said.body.get("name") == "carl"


async def test_an_ended_session_does_not_hide_a_certificate(site: Site, tmp_path: Path) -> None:
    file = tmp_path / "client.pem"
    file.write_text(operator_pem(own_authority(site)))
    headers = {"authorization": "", "cookie": f"{logins.COOKIE}=ended"}

    with_certificate = await site.ask("GET", "/session", certificate=str(file), **headers)
    alone = await site.ask("GET", "/session", **headers)

    assert (with_certificate.body.get("name"), alone.status) == ("carl", 401)


async def test_a_token_in_another_scheme_is_refused_despite_a_certificate(
    site: Site, tmp_path: Path
) -> None:
    file = tmp_path / "client.pem"
    file.write_text(operator_pem(own_authority(site)))
    header = site.headers["authorization"].replace("Bearer", "Basic")

    answer = await site.ask("GET", "/session", certificate=str(file), authorization=header)

    assert (answer.status, answer.body["message"]) == (
        401,
        "send the token as `Authorization: Bearer TOKEN`",
    )
