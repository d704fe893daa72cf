"""Tests whom real proxies refuse."""

import asyncio
import ssl
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from warren.drivers.proxy import config
from warren.model import identities
from warren.model.identities import TaskIdentity
from warren.model.proxies import INBOUND_PORT, MtlsMode
from warren.model.services import Port

from tests.contract.support import proxy_clients, tunnels
from tests.contract.support.proxy_clients import Connection
from tests.contract.support.proxy_network import (
    CLUSTER,
    HTTP,
    PORT,
    MeshTask,
    ServiceMesh,
    a_ca,
    an_identity,
)

DATABASE = 5432
CLOSED = 0


async def connect(
    client: MeshTask,
    callee: MeshTask,
    identity: TaskIdentity | None,
    port: int = PORT,
    version: ssl.TLSVersion = ssl.TLSVersion.TLSv1_3,
) -> Connection:
    """Connects to the callee's proxy as another proxy would."""
    context = ssl.create_default_context(cadata=client.mesh.ca.certificate)
    context.maximum_version = version
    if identity is not None:
        path = client.mesh.directory / "client.pem"
        path.write_text(config.certificate_file(identity))
        context.load_cert_chain(path)
    name = identities.server_name(CLUSTER, callee.service, port)
    return await client.connect(callee.address, INBOUND_PORT, ssl=context, server_hostname=name)


async def test_a_proxy_admits_only_valid_identities_of_its_callers(mesh: ServiceMesh) -> None:
    mesh.declare("api", HTTP, Port(target=DATABASE), allow_from=("web", "10.88.0.0/16"))
    api, client = await mesh.start("api"), await mesh.start("client", proxied=False)
    await api.listen(9000, proxy_clients.describe_requests)
    web = an_identity(mesh.ca, "web")

    async def statuses(identity: TaskIdentity | None, *ports: int, **tls: ssl.TLSVersion) -> list:
        found = []
        for port in ports or (PORT, DATABASE):
            try:
                connection = await connect(client, api, identity, port, **tls)
                found.append((await connection.request()).status)
            except OSError:
                found.append(CLOSED)
        return found

    assert await statuses(web) == [200, 200]
    assert await statuses(an_identity(mesh.ca, "other")) == [403, CLOSED]
    assert await statuses(an_identity(mesh.ca, "web2")) == [403, CLOSED]
    assert await statuses(None) == [CLOSED, CLOSED]
    assert await statuses(an_identity(a_ca(), "web")) == [CLOSED, CLOSED]
    expired = an_identity(mesh.ca, "web", remaining=timedelta(minutes=-1))
    assert await statuses(expired) == [CLOSED, CLOSED]
    assert await statuses(web, version=ssl.TLSVersion.TLSv1_2) == [CLOSED, CLOSED]
    assert await statuses(web, 9000, 0, 65536 + PORT) == [CLOSED] * 3
    mesh.declare("api", allow_from=())
    await mesh.apply()
    assert await statuses(an_identity(mesh.ca, "other")) == [200, 200]


async def test_a_caller_does_not_send_to_another_service_or_another_ca(mesh: ServiceMesh) -> None:
    mesh.declare("other", HTTP, allow_from=("web",))
    other = await mesh.start("other")
    web, api = await mesh.pair()
    assert (await web.request("other")).status == 200

    mesh.declare("api", endpoints=(other.endpoint,))
    await web.apply()
    assert (await web.request()).status == 503

    mesh.declare("api", endpoints=(api.endpoint,))
    api.identity = replace(an_identity(a_ca(), "api"), trusted_cas=mesh.ca.certificate)
    await mesh.apply()
    assert (await web.request()).status == 503


async def test_each_request_on_a_kept_connection_is_authorized(mesh: ServiceMesh) -> None:
    mesh.declare("api", HTTP, allow_from=("web", "brief"))
    api, client = await mesh.start("api"), await mesh.start("client", proxied=False)
    to_old_worker = await connect(client, api, an_identity(mesh.ca, "web"))
    assert (await to_old_worker.request()).status == 200
    mesh.declare("api", HTTP, Port(target=DATABASE))
    await mesh.apply()
    brief = an_identity(mesh.ca, "brief", remaining=timedelta(seconds=2))
    expiring = await connect(client, api, brief)
    kept = await connect(client, api, an_identity(mesh.ca, "web"))
    assert (await kept.request()).status == 200

    mesh.declare("api", allow_from=("brief",))
    await mesh.apply()

    assert len(api.workers()) == 2
    for connection in (kept, to_old_worker):
        assert (await connection.request()).body == b"web is not in the allow_from of api.\n"
    while (response := await expiring.request()).status == 200:
        assert datetime.now(UTC) < brief.expires_at + timedelta(seconds=30)
        await asyncio.sleep(0.1)
    assert datetime.now(UTC) >= brief.expires_at
    assert response.body == b"The certificate of brief has expired.\n"


@pytest.mark.parametrize("mode", MtlsMode)
async def test_no_tunnel_passes_the_authorization(mesh: ServiceMesh, mode: MtlsMode) -> None:
    mesh.declare("api", HTTP, allow_from=("web",), mtls=mode)
    api, client = (
        await mesh.start("api", tunnels.accept_any),
        await mesh.start("client", proxied=False),
    )

    found = await tunnels.attempt_all(lambda: connect(client, api, an_identity(mesh.ca, "web")))

    assert found == tunnels.expected(only_websocket=mode is MtlsMode.STRICT)


async def test_workers_have_no_access_to_the_directory(mesh: ServiceMesh) -> None:
    web = await mesh.start("web")

    (worker,) = web.workers()

    status = await asyncio.to_thread(Path(f"/proc/{worker}/status").read_text)
    assert f"Uid:\t{config.UID}\t{config.UID}" in status
    found = (web.directory.parent, web.directory, *web.directory.iterdir())
    assert {(each.stat().st_uid, each.stat().st_mode & 0o077) for each in found} == {(0, 0)}
