"""The options of docs/networking/ingress-recipes.md on hosts, set with the CLI and `warren_apply`.

The contract tests cover their details. These add what only hosts have: the sandbox of the unit, the
packaged scripts, virtual addresses, secrets from managers, and the journal.
"""

import json
import shlex
import socket
import subprocess

import pytest
import yaml

from tests.harness.commands import run
from tests.harness.password_hashes import APR1, BCRYPT
from tests.harness.shared import FLEET, REGISTRY, on_host
from tests.harness.waiting import wait_until
from tests.hosts.support.ingress import own_certificate, request_via

BRIDGE = REGISTRY.partition(":")[0]
NODES = ("m1", "w2")
"""These nodes cover both Debian releases."""
SECRETS = ("features-tls", "features-ca", "features-task-ca", "features-staff")
STATUS = ("--no-fail", "--output", "/dev/null", "--write-out", "%{http_code}")
TLS_SERVER = """
import http.server, ssl

class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.0 200 OK\\r\\nContent-Length: 8\\r\\n\\r\\nover TLS")

context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("/run/tls-server.pem")
server = http.server.ThreadingHTTPServer(("", 18443), Answer)
# Health checks connect without a handshake, which must not block accept().
server.socket = context.wrap_socket(server.socket, True, do_handshake_on_connect=False)
server.serve_forever()
"""


def warren(*arguments, **options):
    command = ("warren", "--context", FLEET, *arguments)
    return subprocess.run(command, capture_output=True, text=True, check=False, **options)


@pytest.fixture
def tls_server(addresses, tmp_path):
    """No image of the fleet speaks TLS, so a task relays its connections to this server."""
    certificate = own_certificate(tmp_path, "vault.example", "task")
    on_host("m2", f"echo {shlex.quote(certificate.pem.decode())} > /run/tls-server.pem")
    on_host("m2", f"echo {shlex.quote(TLS_SERVER)} > /run/tls-server.py")
    on_host("m2", "systemd-run --collect --unit tls-server python3 /run/tls-server.py")
    yield f"{addresses['m2']} 18443", certificate
    on_host("m2", "systemctl stop tls-server && rm /run/tls-server.*")


@pytest.fixture
def cleanup(client):
    yield
    warren("cluster", "update", "--proxy-protocol-from=", "--health-path=", "--no-access-log")
    for view in client.list_routes():
        if view.spec.name.startswith("features-"):
            client.delete_route(view.spec.name)
    warren("service", "rm", "relay")
    for name in SECRETS:
        client.delete_secret(name)


def declaration(directory, server, task):
    edge, partner = (own_certificate(directory, f"{n}.example", n) for n in ("mtls", "partner"))
    values = (edge.pem, partner.path.read_bytes(), task.path.read_bytes(), f"ann:{BCRYPT}".encode())
    plain, auth = {"service": "hello", "tls": "off"}, {"service": "hello", "port": 8080}
    routes = {
        "any": {**plain, "host": "*", "max_body_size": 10, "error_pages": {413: "Too large"}},
        "staff": {**plain, "host": "staff.example", "users_secret": "features-staff"},
        "yes": {**plain, "host": "yes.example", "forward_auth": auth},
        "lost": {**plain, "host": "lost.example", "forward_auth": {**auth, "service": "nobody"}},
        "mtls": {"host": "mtls.example", "service": "hello", "default_certificate": True}
        | {"tls_secret": "features-tls", "client_ca_secret": "features-ca"},
        "vault": {"host": "vault.example", "service": "relay", "tls": "passthrough"},
        "https": {**plain, "host": "https.example", "service": "relay", "protocol": "https"}
        | {"task_ca_secret": "features-task-ca", "task_server_name": "vault.example"},
    }
    relay = f"exec busybox nc -ll -p 8443 -e busybox nc {server}"
    return {
        "secrets": {name: {"value": v.decode()} for name, v in zip(SECRETS, values, strict=True)},
        "services": [
            {"name": "relay", "image": f"{REGISTRY}/hello:1", "ports": [{"target": 8443}]}
            | {"command": ["busybox", "sh", "-c", relay], "stop_grace_period": "1s"}
        ],
        "routes": {f"features-{name}": route for name, route in routes.items()},
    }


def test_the_options_work_on_hosts(addresses, playbook, tls_server, cleanup, tmp_path):
    server, task = tls_server
    apply = {"warren.core.warren_apply": declaration(tmp_path, server, task)}
    play = tmp_path / "play.yml"
    play.write_text(
        yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": [apply]}])
    )

    played = playbook(str(play))

    assert played.returncode == 0, played.stdout
    assert "service nobody not found" in " ".join((played.stdout + played.stderr).split())
    partner = ("--cert", str(tmp_path / "partner.pem"), "--key", str(tmp_path / "partner.key"))
    chunked = ("--no-fail", "--header", "Transfer-Encoding: chunked", "--data", "x" * 11)
    for address in (addresses[node] for node in NODES):
        found = {
            "catch-all": request_via(address, "http://any.example/", *STATUS),
            "body": request_via(address, "http://any.example/", *chunked),
            "password": request_via(
                address, "http://staff.example/", *STATUS, "--user", "ann:secret"
            ),
            "hash": request_via(
                address, "http://staff.example/", *STATUS, "--user", f"ann:{BCRYPT}"
            ),
            "authenticated": request_via(address, "http://yes.example/", *STATUS),
            "no authenticator": request_via(address, "http://lost.example/", *STATUS),
            "certificate": request_via(address, "https://mtls.example/", *STATUS, "-k", *partner),
            "no certificate": request_via(address, "https://mtls.example/", *STATUS, "-k"),
            "no SNI": request_via(address, f"https://{address}/", *STATUS, "-k"),
            "passthrough": request_via(
                address, "https://vault.example/", "--cacert", str(task.path)
            ),
            "https": request_via(address, "http://https.example/"),
        }
        assert found == {
            **dict.fromkeys(("catch-all", "password", "authenticated"), "200"),
            **dict.fromkeys(("certificate", "no SNI"), "200"),
            **dict.fromkeys(("passthrough", "https"), "over TLS"),
            "body": "Too large",
            "hash": "401",
            "no authenticator": "503",
            "no certificate": "403",
        }

    rotated = warren("secret", "rotate", "features-staff", input=f"ann:{APR1}")
    assert "has an Apache MD5 (apr1) hash" in rotated.stderr

    flags = ("--proxy-protocol-from", BRIDGE, "--health-path", "/edge-health", "--access-log")
    run("warren", "--context", FLEET, "cluster", "update", *flags)
    for node in NODES:
        _check_balanced(node, addresses[node])


def _check_balanced(node, address):
    health = (address, "http://any.example/edge-health", "--haproxy-protocol")
    wait_until(lambda: request_via(*health) == "OK", seconds=20)
    with socket.create_connection((address, 80), timeout=5) as connection:
        connection.sendall(b"PROXY TCP4 203.0.113.9 192.0.2.1 1 80\r\nGET / HTTP/1.0\r\n\r\n")
        assert connection.recv(12) == b"HTTP/1.1 200"

    def logged():
        journal = on_host(node, "journalctl --unit warren-edge --output cat --lines 20")
        lines = (json.loads(line) for line in journal.splitlines() if "203.0.113.9" in line)
        return [(line["client"], line["status"]) for line in lines] == [("203.0.113.9", 200)]

    wait_until(logged, seconds=10)
