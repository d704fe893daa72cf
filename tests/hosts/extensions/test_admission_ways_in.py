"""Tests that one rule gives the same denial on every way in, and never stops the cluster itself."""

import json
from datetime import timedelta
from itertools import product

import pytest
import requests
import yaml
from warren.client import contexts, declaration_files
from warren.model import declarations, manifest
from warren.model.accesses import AccessRole
from warren.model.clusters import ClusterSpec
from warren.model.errors import FailedPrecondition

from tests.harness import ROOT
from tests.harness.commands import run
from tests.harness.shared import FLEET, REGISTRY, on_host, warren
from tests.harness.waiting import wait_until

NAME = "ruled-web"
MANAGERS, PORT = ("m1", "m2", "m3"), 7442
IMAGE, OTHER = f"{REGISTRY}/hello:1", f"{REGISTRY}/elsewhere/hello:1"
SERVICE = {"name": NAME, "image": IMAGE, "stop_grace_period": "1s", "drain_delay": "0s"}
DENIED = f"admission policy trusted-registries denied service {NAME}: only hello"
POLICY = {
    "name": "trusted-registries",
    "kinds": "service",
    "when": f"service.name == '{NAME}'",
    "require": "containers.all(c, c.image in params)",
    "params": [IMAGE],
    "message": "only hello",
}


@pytest.fixture(scope="module", autouse=True)
def images():
    for version in ("1", "2"):
        run("examples/hello/build.sh", REGISTRY, version)


@pytest.fixture(autouse=True)
def ruled(client):
    """Runs a service that follows the policy."""
    client.apply_admission_policy(*manifest.parse_admission_policy(POLICY))
    try:
        put(client, SERVICE)
        yield
    finally:
        for view in client.list_admission_policies():
            client.delete_admission_policy(view.policy.spec.name)
        client.delete_service(NAME)
        wait_until(
            lambda: NAME not in [v.service.spec.name for v in client.list_services()], seconds=30
        )


@pytest.fixture
def ask(client, addresses, tmp_path):
    """Yields a function that sends a REST request for the service to a manager, as a deployer."""
    ca = tmp_path / "ca.pem"
    ca.write_text(contexts.load(FLEET).ca_cert)
    token = client.create_token("ruled", role=AccessRole.DEPLOYER, valid=timedelta(hours=1))
    session = requests.Session()
    session.trust_env, session.verify = False, str(ca)
    session.headers["authorization"] = f"Bearer {token.text}"

    def send(manager, verb, query="", body=None):
        url = f"https://{addresses[manager]}:{PORT}/api/v1/services/{NAME}?{query}"
        return session.request(verb, url, json=body, timeout=30)

    def is_up():
        try:
            return all(send(each, "GET").ok for each in MANAGERS)
        except requests.ConnectionError:
            return False

    before = client.apply_cluster(ClusterSpec(gateway_port=PORT), ("gateway_port",)).before
    try:
        wait_until(is_up, seconds=30)
        yield send
    finally:
        session.close()
        client.apply_cluster(before, ("gateway_port",))
        client.revoke_access("ruled")


def put(client, service):
    applied = client.apply_service(*manifest.parse_service(service, partial=True))
    wait_converged(client)
    return applied


def wait_converged(client):
    def is_done():
        view = client.get_service(NAME)
        return view.status.converged and not view.service.live_rollout

    wait_until(is_done, seconds=60)


def test_every_way_in_gets_the_same_denial(client, playbook, ask, tmp_path):
    version = client.get_service(NAME).service.version
    declared, compose = tmp_path / "web.yml", tmp_path / "ruled" / "compose.yml"
    declared.write_text(yaml.safe_dump({"service": {**SERVICE, "image": OTHER}}))
    compose.parent.mkdir()
    compose.write_text(yaml.safe_dump({"name": "ruled", "services": {"web": {"image": OTHER}}}))
    tasks = [
        {
            f"warren.core.{module}": arguments,
            "check_mode": check,
            "register": "result",
            "failed_when": f"result.msg | default('') != {json.dumps(DENIED)}",
        }
        for module, arguments in (
            ("warren_service", {"name": NAME, "image": OTHER}),
            ("warren_apply", {"src": str(declared)}),
            ("warren_compose", {"src": [str(compose)]}),
        )
        for check in (True, False)
    ]
    play = tmp_path / "play.yml"
    play.write_text(yaml.safe_dump([{"hosts": "localhost", "gather_facts": False, "tasks": tasks}]))

    played = playbook(str(play))
    outcomes = {"modules": played.returncode == 0 or played.stdout}
    for check in ((), ("--check",)):
        played = playbook("deploy-service.yml", "-e", f"@{declared}", *check)
        is_denied = played.returncode == 2 and DENIED in played.stdout
        outcomes[f"playbook {check}"] = is_denied or played.stdout
    for command in (
        ("service", "update", NAME, "--image", OTHER),
        ("apply", "-f", declared),
        ("compose", "-f", compose, "up"),
    ):
        for dry_run in ((), ("--dry-run",)):
            done = warren(*command, *dry_run)
            is_denied = done.returncode == 1 and done.stderr.endswith(f"warren: {DENIED}\n")
            outcomes[f"{command[0]} {dry_run}"] = is_denied or done
    done = warren("admission-policy", "test", "-f", declared)
    outcomes["test"] = (done.returncode, done.stdout) == (1, f"{DENIED}\n") or done
    for way in product(MANAGERS, ("PUT", "PATCH"), ("dry_run=true", "dry_run=false")):
        response = ask(*way, {"image": OTHER})
        is_denied = response.status_code == 412 and response.json()["message"] == DENIED
        outcomes[" ".join(way)] = is_denied or response.text

    assert not [f"{way}: {outcome}" for way, outcome in outcomes.items() if outcome is not True]
    assert client.get_service(NAME).service.version == version


def test_a_service_that_violates_new_policies_is_still_operated(client):
    newer = f"{REGISTRY}/hello:2"
    client.apply_admission_policy(*manifest.parse_admission_policy({**POLICY, "params": [newer]}))
    put(client, {"name": NAME, "image": newer})
    library = declaration_files.sections_of([str(ROOT / "extensions/admission-policies")])
    for policy in library["admission_policies"]:
        policy["when"] = POLICY["when"]

    applied = client.apply_declaration(declarations.parse(library, declaration_files.read))
    scaled = put(client, {"name": NAME, "replicas": 2})
    restarted = warren("service", "restart", NAME)
    rolled_back = warren("rollout", "rollback", NAME)

    violated = [each.after.name for each in applied.admission_policies if each.plan]
    assert sorted(violated) == ["limits-required", "no-root", "trusted-registries"]
    assert len([line for line in scaled.warnings if "can only be scaled" in line]) == 3
    assert (restarted.returncode, rolled_back.returncode) == (0, 0), (restarted, rolled_back)
    assert client.get_service(NAME).service.spec.image == IMAGE
    assert "admission policy no-root warns about" in warren("audit", "--object", NAME).stdout


def test_a_new_leader_enforces_the_policy(client):
    on_host(client.get_cluster().leader, "systemctl restart warren-manager")

    with pytest.raises(FailedPrecondition) as raised:
        client.apply_service(*manifest.parse_service({"name": NAME, "image": OTHER}))

    assert str(raised.value) == DENIED
