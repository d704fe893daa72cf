"""Runs examples/hardened-hello/tunnel.yml on real hosts, with a mock of Cloudflare's API.

A shell script replaces cloudflared, which cannot become ready without Cloudflare's network.
"""

import json

import pytest

from tests.harness.commands import changed_hosts
from tests.harness.shared import REGISTRY
from tests.hosts.support.tasks import run_in_task
from tests.hosts.support.volumes import remove_service
from tests.modules.fake_cloudflare import CREDENTIALS, TOKEN, TUNNEL, fake_cloudflare

STAND_IN = (
    "trap exit TERM; busybox cat /run/secrets/tunnel.json /etc/cloudflared/config.yml > /dev/null "
    "&& echo ok > /tmp/ready && busybox httpd -f -h /tmp -p 20241 & wait"
)


@pytest.fixture
def api(client):
    with fake_cloudflare("example.com") as served:
        yield served
    remove_service(client, "cloudflared")
    client.delete_secret("cloudflared")
    client.delete_config("cloudflared")


def test_the_example_runs_a_hardened_tunnel_and_publishes_its_name(client, playbook, api, tmp_path):
    (tmp_path / "tunnel.json").write_text(json.dumps(CREDENTIALS))
    variables = {
        "zone": "example.com",
        "credentials_file": str(tmp_path / "tunnel.json"),
        "warren_cloudflared_api_token": TOKEN,
        "warren_cloudflared_api_url": api.url,
        "warren_cloudflared_image": f"{REGISTRY}/hello:1",
        "warren_cloudflared_service": {"command": ["busybox", "sh", "-c", STAND_IN]},
    }
    command = ("examples/hardened-hello/tunnel.yml", "-e", json.dumps(variables))

    done = playbook(*command)

    assert done.returncode == 0, done.stdout
    (record,) = api.zones["example.com"].records
    assert (record["name"], record["content"]) == (
        "hello.example.com",
        f"{TUNNEL}.cfargotunnel.com",
    )
    assert api.writes == ["waf", "dns"]
    assert len(set(client.get_service("cloudflared").node_names)) == 2
    secret = run_in_task(client, "cloudflared", "busybox id -u; busybox cat /run/secrets/*")
    assert secret.split("\n") == ["65532", json.dumps(CREDENTIALS, sort_keys=True)]
    assert "hello" in run_in_task(client, "cloudflared", "busybox wget -qO- http://hello:8080/")
    assert changed_hosts(playbook(*command, "--check").stdout) == {"localhost": 0}
