"""Basic authentication, forward authentication and client certificates."""

import asyncio
import base64
import socket
import ssl
from contextlib import asynccontextmanager

import pytest
from warren.core.edge import plan
from warren.drivers.edge import access, changes, runtime_api
from warren.drivers.haproxy.sockets import Sockets
from warren.model.ingress import Users
from warren.worker.network import edge_secrets

from tests.contract.support import edge_certificates, edge_network
from tests.contract.support.edge_certificates import Authority
from tests.contract.support.edge_network import (
    FIRST,
    SECOND,
    Edge,
    a_route,
    a_service,
    ask,
    with_address,
)
from tests.contract.support.edge_recipes import SECOND_VIP, apply, recipe, web
from tests.harness.password_hashes import APR1, BCRYPT, BCRYPT_OF_72_X, SHA256, SHA512

TLS = edge_certificates.client()
STAFF = {"host": "shop.example", "tls": "off", "users_secret": "staff"}
PREFLIGHT = {"Origin": "https://a.example", "Access-Control-Request-Method": "PUT"}


@pytest.fixture(autouse=True)
async def tasks(private_network):
    async with edge_network.tasks(FIRST), edge_network.tasks(SECOND, port=4180):
        yield


def basic(credentials, scheme="Basic"):
    return {"Authorization": f"{scheme} {base64.b64encode(credentials.encode()).decode()}"}


async def statuses(*credentials, **values):
    return [(await ask(headers=basic(each), **values)).status for each in credentials]


async def test_hashes_are_verified_and_never_accepted_as_passwords(edge):
    hashes = {"ann": BCRYPT, "it's #bö b": SHA256, "cy": SHA512}
    lines = "".join(f"{user}:{value}\n" for user, value in {**hashes, "dee": "secret"}.items())
    assert await apply(edge, web(STAFF), {"staff": lines.encode()}) == {}

    for user, value in hashes.items():
        tries = (f"{user}:secret", f"{user}:{value}", f"{user}:", f"{user}:secret")
        assert await statuses(*tries) == [200, 401, 401, 200]
        assert (await ask(headers={"Authorization": f"{user}:{value}"})).status == 401
    assert await statuses("eve:secret", ":", "dee:secret") == [401, 401, 200]
    assert (await ask()).status == 401
    for user in ("ann", "dee"):
        assert (await ask(headers=basic(f"{user}:secret", "basic "))).status == 200


async def test_a_password_that_would_be_expensive_to_hash_is_not_hashed(edge):
    await apply(edge, web(STAFF), {"staff": f"ann:{BCRYPT_OF_72_X}".encode()})

    # bcrypt reads 72 bytes, so each of these would match.
    assert await statuses(*(f"ann:{'x' * size}" for size in (129, 128))) == [401, 200]


async def test_an_unsupported_hash_admits_nobody_and_the_other_lines_work(edge):
    users = edge_secrets.read_users("staff", 1, f"bob:{APR1}\nann:secret\n".encode())
    secrets = plan.EdgeSecretValues(users={"staff": users})

    problems = await edge.serve(a_route(users_secret="staff"), a_service(FIRST), secrets=secrets)

    assert problems["web.routes[0]"].startswith("line 1 of secret staff has an Apache MD5 (apr1)")
    assert await statuses(f"bob:{APR1}", "bob:secret", "ann:secret") == [401, 401, 200]


async def test_a_removed_hash_is_rejected_before_the_next_reload(process):
    edge = Edge(process.driver(reload_pause=3600))
    await apply(edge, web(STAFF), {"staff": f"ann:{BCRYPT}".encode()})
    assert await statuses("ann:secret") == [200]
    table = edge_network.a_table(a_route(users_secret="staff"))
    nobody = plan.EdgeSecretValues(users={"staff": Users(version=2)})

    wanted = plan.plan(table, {"web": a_service(FIRST)}, nobody, edge.served)
    report = await edge.ingress.apply(wanted.served)

    assert report.pending == ("web.routes[0]",)
    assert await statuses("ann:secret") == [401]


async def test_wrong_passwords_are_limited_for_each_client(edge):
    await apply(edge, web(STAFF), {"staff": f"ann:{BCRYPT}\ncy:{SHA512}".encode()})
    assert await statuses("ann:secret") == [200]

    guesses = await statuses(*(f"cy:{n}" for n in range(access.CLIENT_FAILURES_MAX + 2)))

    assert (guesses[0], guesses[-1]) == (401, 429)
    assert await statuses("ann:secret") == [200]
    assert await statuses("cy:secret", source="127.0.0.2") == [200]


async def test_wrong_passwords_are_limited_for_all_clients_together(edge, monkeypatch):
    monkeypatch.setattr(access, "TOTAL_HASH_MS", 4)
    await apply(edge, web(STAFF), {"staff": f"ann:{BCRYPT}".encode()})

    guesses = [(await statuses("ann:guess", source=f"127.0.1.{n}"))[0] for n in range(1, 7)]

    assert set(guesses) == {401, 429}


async def test_a_user_can_be_deleted_twice(edge, process):
    await apply(edge, web(STAFF), {"staff": b"ann:secret"})
    gone = changes.SetUsers(
        secret="staff", users=Users(version=2), before=edge.served.users["staff"]
    )

    for _ in range(2):
        await Sockets(process.run_dir).execute(runtime_api.commands([gone], {}))

    assert await statuses("ann:secret") == [401]


async def test_a_restarted_agent_keeps_hashes_and_cas_without_managers(edge, process):
    secrets = {"staff": f"ann:{BCRYPT}".encode(), "ca": Authority().pem}
    await apply(edge, web(STAFF, {"host": "b.example", "client_ca_secret": "ca"}), secrets)

    kept = await process.driver().kept()

    assert (kept.users, kept.ca_bundles) == (edge.served.users, edge.served.ca_bundles)


async def test_the_recipe_of_users_and_networks(edge):
    await apply(
        edge, recipe("Basic auth and IP allowlists"), {"staff": f"ann:{BCRYPT}\n\n".encode()}
    )
    admin = {"path": "/admin", "tls": TLS}
    sources = map(with_address, ("192.0.2.7", "2001:db8:a::7", "2001:db8:b::7"))

    found = [
        [
            (await ask(**admin, source=source, **request)).status
            for request in (
                {"headers": basic("ann:secret")},
                {"headers": PREFLIGHT, "method": "OPTIONS"},
                {"headers": PREFLIGHT},
                {"method": "OPTIONS"},
            )
        ]
        for source in sources
    ]

    assert found == [[200, 200, 401, 401], [200, 200, 401, 401], [403] * 4]


@asynccontextmanager
async def authentication_service():
    """Answers as the cookie says, and yields the requests that it has received."""
    responses = {
        "ann": "202 OK\r\nX-Auth-Request-User: ann\r\nX-Other: 1\r\nSet-Cookie: s=new\r\n\r\n",
        "": "401 Unauthorized\r\nContent-Length: 2\r\n\r\nno",
        "eve": "403 Forbidden\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nno\r\n2\r\npe\r\n0\r\n\r\n",
        "old": "302 Found\r\nLocation: /in\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n\r\n",
        "crash": "500 Broken\r\n\r\n",
        "cut": "200 OK\r\n",
    }
    received = []

    async def answer(reader, writer):
        received.append(await edge_network.read_head(reader))
        writer.write(f"HTTP/1.1 {responses[received[-1][1].get('cookie', '')]}".encode())

    async with edge_network.listening(SECOND_VIP, 4180, answer):
        yield received


async def test_the_recipe_of_forward_authentication(edge):
    assert await apply(edge, recipe("Forward authentication")) == {}
    forged = {
        "X-Auth-Request-Email": "root@a",
        "X-Auth-Request-User": "root",
        "X-Original-URL": "/",
    }

    async with authentication_service() as received:
        upload = {"Cookie": "ann", "Content-Length": "3", **forged}
        ann = await ask(path="/a?b=c", tls=TLS, method="POST", headers=upload, body=b"abc")
        nobody = await ask(path="/a?b=c&d", tls=TLS)
        script = await ask(tls=TLS, method="DELETE")
        eve, old = [await ask(tls=TLS, headers={"Cookie": name}) for name in ("eve", "old")]
        sign_in = await ask(path="/oauth2/start", tls=TLS)

    path, headers = received[0]
    assert (path, headers["x-original-url"]) == ("/oauth2/auth", "https://shop.example/a?b=c")
    assert (headers["x-forwarded-method"], headers["x-forwarded-uri"]) == ("POST", "/a?b=c")
    assert "content-length" not in headers
    identity = {k: v for k, v in ann.heard["headers"].items() if k.startswith(("x-auth", "x-oth"))}
    assert identity == {"x-auth-request-user": "ann"}
    assert ann.headers["set-cookie"] == "s=new"
    assert (nobody.status, nobody.headers["location"]) == (
        302,
        "/oauth2/start?rd=https%3A%2F%2Fshop.example%2Fa%3Fb%3Dc%26d",
    )
    assert [(each.status, each.body) for each in (script, eve)] == [(401, "no"), (403, "nope")]
    assert (old.status, old.headers["set-cookie"]) == (302, "a=1\nb=2")
    assert sign_in.task == SECOND


async def test_requests_get_503_while_the_authentication_service_fails(edge):
    declaration = recipe("Forward authentication")
    await apply(edge, declaration)
    with_address(SECOND_VIP)

    answers = [await ask(tls=TLS, headers={"Cookie": "ann"})]
    async with authentication_service():
        answers += [await ask(tls=TLS, headers={"Cookie": name}) for name in ("crash", "cut")]
    other = await ask(path="/oauth2/start", tls=TLS)
    problems = await apply(edge, {"service": declaration["services"][0]})
    answers.append(await ask(tls=TLS, headers={"Cookie": "ann"}))

    text = "The authentication service does not answer."
    assert [(each.status, each.body) for each in answers] == [(503, text)] * 4
    assert other.task == SECOND
    assert problems == {
        "web.routes[0]": "forward_auth: service oauth2-proxy not found, so requests get 503"
    }


async def test_the_recipe_of_client_certificates(edge):
    partners = Authority("Partners")
    assert await apply(edge, recipe("Client certificates"), {"partners-ca": partners.pem}) == {}
    partner = edge_certificates.client(partners.issue("acme.example"))
    stranger = edge_certificates.client(Authority("Partners").issue("acme.example"))

    admitted = await ask(path="/partners", tls=partner)
    without = [await ask(path=path, tls=TLS) for path in ("/partners", "/")]
    with pytest.raises((ssl.SSLError, ConnectionError)):
        await ask(path="/partners", tls=stranger)

    heard = admitted.heard["headers"]
    assert heard["x-forwarded-tls-client-subject"] == "CN=acme.example"
    der = base64.b64decode(heard["x-forwarded-tls-client-cert"])
    assert edge_certificates.common_name(der) == "acme.example"
    assert [each.status for each in without] == [403, 200]
    assert without[0].body == "This route requires a client certificate."


async def test_a_certificate_of_one_hosts_ca_does_not_open_another_host(edge):
    first, second = Authority("First"), Authority("Second")
    routes = (
        {"host": "a.example", "client_ca_secret": "first"},
        {"host": "b.example", "client_ca_secret": "second"},
        {"host": "*.c.example", "client_ca_secret": "second"},
        {"host": "x.c.example", "path": "/own", "client_ca_secret": "first"},
    )
    await apply(edge, web(*routes), {"first": first.pem, "second": second.pem})
    client = edge_certificates.client(first.issue("client"))

    def resume_with_another_name():
        session = None
        for host in ("a.example", "b.example"):
            raw = socket.create_connection(("127.0.0.1", 443))
            with raw, client.wrap_socket(raw, server_hostname=host, session=session) as connection:
                connection.sendall(f"GET / HTTP/1.0\r\nHost: {host}\r\n\r\n".encode())
                assert connection.recv(12) == b"HTTP/1.1 200"
                session = connection.session

    assert (await ask("a.example", tls=client)).status == 200
    assert (await ask("b.example", tls=client, sni="a.example")).status == 421
    assert (await ask("x.c.example", "/own", tls=client)).status == 200
    assert (await ask("x.c.example", "/other", tls=client)).status == 403
    with pytest.raises((ssl.SSLError, ConnectionError)):
        await asyncio.to_thread(resume_with_another_name)
