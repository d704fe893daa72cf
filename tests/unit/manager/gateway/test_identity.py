"""Tests which certificate the gateway presents, and when it listens."""

import asyncio
import socket
import subprocess
import sys
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest
from warren.api import convert, warren_pb2
from warren.manager.context import ManagerContext, cluster_of
from warren.manager.gateway import identity
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition
from warren.pki import certificates
from warren.testing.builders import NOON

from tests.unit.manager.gateway.gateway_kit import PORT, Site, a_site
from tests.unit.manager.manager_kit import AUTHORITY, Kit, a_kit


def with_files(kit: Kit, **settings: object) -> ManagerContext:
    return replace(kit.context, config=replace(kit.context.config, **settings))  # type: ignore[arg-type]


async def shown_by(site: Site) -> bytes:
    """Returns the DER-encoded certificate that the gateway presents."""
    _, writer = await site.connect()
    found: bytes = writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
    writer.close()
    return found


async def set_port(site: Site, port: int) -> None:
    spec = convert.to_message(ClusterSpec(gateway_port=port))
    request = warren_pb2.ApplyClusterRequest(spec=spec, fields=["gateway_port"])
    await site.control.ApplyCluster(request)


async def test_configured_gateway_names_come_first() -> None:
    async with a_kit() as kit:
        context = with_files(kit, gateway_names=("Warren.Example",))

        assert identity.names(context) == (
            "warren.example",
            "192.0.2.1",
            "m1",
            "10.86.0.1",
            "localhost",
            "127.0.0.1",
            "::1",
        )


async def test_a_configured_certificate_replaces_the_ca_issued_one(tmp_path: Path) -> None:
    key = certificates.new_key()
    request = certificates.signing_request(key, "own")
    own = certificates.sign_gateway(AUTHORITY, request, names=["warren.example"], now=NOON)
    files = {"gateway_certificate": tmp_path / "own.crt", "gateway_key": tmp_path / "own.key"}
    files["gateway_certificate"].write_text(own)
    settings = {name: str(path) for name, path in files.items()}
    async with a_kit() as kit:
        context, cluster = with_files(kit, **settings), cluster_of(kit.state)

        with pytest.raises(FailedPrecondition) as missing:
            identity.certificate_inputs(context, cluster)
        files["gateway_key"].write_text("nonsense")
        with pytest.raises(FailedPrecondition) as wrong:
            identity.tls(context, cluster, NOON)
        files["gateway_key"].write_text(key)
        identity.tls(context, cluster, NOON)

    crt, key_file = settings.values()
    assert str(missing.value) == f"cannot read {key_file}: No such file or directory"
    assert str(wrong.value).startswith(
        f"{crt} and {key_file} are not a valid certificate and matching key: "
    )


async def test_a_key_alone_is_rejected() -> None:
    async with a_kit() as kit:
        with pytest.raises(FailedPrecondition) as refused:
            identity.certificate_inputs(
                with_files(kit, gateway_key="/etc/own.key"), cluster_of(kit.state)
            )

    assert str(refused.value) == "gateway_certificate and gateway_key must be set together"


async def test_the_gateway_closes_and_opens_with_its_port() -> None:
    async with a_site() as site:
        before = await shown_by(site)

        await set_port(site, 0)
        await site.manager.manager.gateway.wait_closed()
        with pytest.raises(ConnectionRefusedError):
            await asyncio.open_connection(site.address, PORT)
        with socket.create_server((site.address, PORT)):  # Another process takes the port.
            await set_port(site, PORT)
            with pytest.raises(TimeoutError):
                async with asyncio.timeout(0.2):
                    await site.manager.manager.gateway.wait_open()
        await site.manager.manager.gateway.wait_open()

        assert await shown_by(site) != before


async def test_a_manager_stops_while_a_browser_listens() -> None:
    async with a_site() as site:
        reader, writer = await site.connect()
        head = f"Host: {site.address}\r\nAuthorization: {site.headers['authorization']}"
        writer.write(f"GET /api/v1/events HTTP/1.1\r\n{head}\r\n\r\n".encode())
        await reader.readuntil(b"event: hello")
    async with asyncio.timeout(10):
        with suppress(ConnectionResetError):
            rest = await reader.read()

    assert b"manager" in rest
    writer.close()


def test_web_libraries_are_not_imported_without_a_gateway_port() -> None:
    program = "import sys, warren.manager.main; print({'starlette', 'uvicorn'} & set(sys.modules))"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True)

    assert (done.stdout, done.stderr) == ("set()\n", "")
