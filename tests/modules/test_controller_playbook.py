"""Tests `warren_custom_resource_status`, and the example controller that is a playbook."""

from collections.abc import Iterator
from datetime import timedelta
from pathlib import Path

import pytest
import yaml
from warren.client import Client, connect

from tests.modules.conftest import Call, Play, task
from tests.unit.sdk.sdk_kit import KIND, define, put

MODULE = "warren_custom_resource_status"
SHOP = {"kind": KIND, "name": "shop"}


@pytest.fixture
def client(environment: dict[str, str]) -> Iterator[Client]:
    with connect(endpoints=[environment["WARREN_ENDPOINTS"]]) as connected:
        define(connected)
        yield connected


def test_a_status_is_previewed_and_then_written_once(call: Call, client: Client) -> None:
    status = {"observed_version": put(client), "ready": True, "data": {"port": 80}}
    options = {**SHOP, "status": status}

    checked, *real = call(task(MODULE, options, check=True), *[task(MODULE, options)] * 2).results

    assert [each["changed"] for each in (checked, *real)] == [True, True, False]
    assert "ready: false" in checked["diff"]["before"]
    assert "ready: true" in checked["diff"]["after"]
    assert real[0]["status"] == {**status, "message": ""}


def test_only_a_deleted_resource_can_be_finished(call: Call, client: Client) -> None:
    put(client)
    options = {**SHOP, "finish_deletion": True}
    early = call(task(MODULE, options)).result
    client.delete_custom_resource(KIND, "shop")

    results = call(task(MODULE, options, check=True), *[task(MODULE, options)] * 2).results

    assert early["error"] == "FailedPrecondition"
    assert [each["changed"] for each in results] == [True, True, False]


def test_bad_options_and_a_lost_lease_change_nothing(call: Call, client: Client) -> None:
    status = {"observed_version": put(client)}
    before = client.get_custom_resource(KIND, "shop")
    expected = [
        ({}, "status: set either status or finish_deletion"),
        ({"status": status, "expected_version": 1}, "expected_version: is only valid with"),
        ({"status": {"redy": True}}, "status.redy: unknown key (did you mean ready?)"),
        ({"status": {"ready": True}}, "observed_version"),
        ({"status": status, "lease": "controller-website:1"}, "is no longer held"),
    ]

    results = call(*(task(MODULE, {**SHOP, **options}) for options, _ in expected)).results

    for result, (_, message) in zip(results, expected, strict=True):
        assert message in result["msg"]
    assert client.get_custom_resource(KIND, "shop") == before


def test_a_credential_is_issued_again_when_its_controls_change(call: Call, tmp_path: Path) -> None:
    options = {"name": "robot", "role": "deployer", "token": True, "file": str(tmp_path / "token")}
    controls = (["b", "a"], ["a", "b"], ["a"])

    results = call(
        *(task("warren_access", {**options, "controls": each}) for each in controls)
    ).results

    assert [(each["changed"], each["access"]["controls"]) for each in results] == [
        (True, ["a", "b"]),
        (False, ["a", "b"]),
        (True, ["a"]),
    ]


def test_one_run_of_the_playbook_catches_up_on_everything(
    call: Call, playbook: Play, client: Client
) -> None:
    put(client, "old", image="web:1")
    service = {"services": {"site-old": {"image": "web:1"}}, "owner": "website/old", "wait": False}
    call(task("warren_apply", service))
    client.delete_custom_resource(KIND, "old")
    put(client, "broken", image="{{ 6 * 7 }}")
    put(client, "new", image="web:1", replicas=2)

    done = playbook("examples/controllers/reconcile.yml")

    assert done.code == 0, done.output
    broken, new = client.list_custom_resources(KIND)
    assert (broken.is_observed, broken.is_ready, new.is_ready) == (True, False, True)
    assert "{{ 6 * 7 }}" in broken.status.message
    assert (broken.status.data, new.status.data) == ("{}", '{"service":"site-new"}')
    assert [(each.service.spec.name, each.status.running) for each in client.list_services()] == [
        ("site-new", 2)
    ]
    assert client.list_leases() == ()


def take_lease(client: Client) -> str:
    taken = client.take_lease("controller", valid=timedelta(minutes=1), break_because="test")
    assert taken.lease is not None
    return str(taken.lease.lease.claim)


def test_every_write_of_the_playbook_names_its_lease() -> None:
    path = Path(__file__).parents[2] / "examples/controllers/reconcile.yml"
    tasks = yaml.safe_load(path.read_text())[0]["tasks"][1]["block"]

    calls = [(key, each[key]) for each in tasks for key in each if key.startswith("warren.core.")]

    unfenced = [key for key, options in calls if options.get("lease") != "{{ lease.claim }}"]
    assert unfenced == ["warren.core.warren_custom_resource_info"]


@pytest.mark.parametrize(
    ("module", "options"),
    [
        ("warren_apply", {"services": {"web": {"image": "web:1"}}}),
        ("warren_ranking", {"name": "idle", "scores": {"m1": 1}}),
    ],
)
def test_only_the_holder_of_a_lease_writes(
    call: Call, client: Client, module: str, options: dict[str, object]
) -> None:
    claims = [take_lease(client), take_lease(client)]

    lost, held = call(*(task(module, {**options, "lease": each}) for each in claims)).results

    assert "lease controller was lost" in lost["msg"]
    assert (lost["changed"], held["changed"]) == (False, True)


def test_a_write_that_a_lease_cannot_protect_is_refused(call: Call, client: Client) -> None:
    lease = {"lease": take_lease(client)}

    compose, ranking = call(
        task("warren_apply", {"compose": ["compose.yaml"], **lease}),
        task("warren_ranking", {"name": "idle", "state": "absent", **lease}),
    ).results

    assert "mutually exclusive: compose|lease" in compose["msg"]
    assert "lease" in ranking["msg"]


def test_a_deletion_cannot_finish_before_that_of_an_owned_resource(
    call: Call, client: Client
) -> None:
    define(client, "disk")
    put(client)
    client.delete_custom_resource(KIND, "shop")
    owner, finish = {"owner": "website/shop", "prune": True}, {**SHOP, "finish_deletion": True}

    *_, checked, early, _, late = call(
        task("warren_apply", {**owner, "custom_resources": {"disk/a": {"spec": {}}}}),
        task("warren_apply", {**owner, "allow_empty": True}),
        task(MODULE, finish, check=True),
        task(MODULE, finish),
        task(MODULE, {"kind": "disk", "name": "a", "finish_deletion": True}),
        task(MODULE, finish),
    ).results

    assert (checked.get("error"), early.get("error")) == ("FailedPrecondition",) * 2
    assert late["changed"]
