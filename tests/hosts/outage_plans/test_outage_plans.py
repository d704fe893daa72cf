"""Cuts the power of a zone, and compares what then runs and answers with the outage plan.

Zone a has m1 and w1. Zone b has m2 and m3, and so takes the quorum with it.
"""

import re
from collections import Counter
from collections.abc import Iterator

import pytest
import yaml

from tests.harness.cluster import Cluster
from tests.harness.commands import CommandFailed, run
from tests.harness.waiting import wait_for, wait_until
from tests.hosts.support import floating_addresses as floating

ZONES = {"a": ("m1", "w1"), "b": ("m2", "m3")}
CLUSTER = Cluster(
    name="outages",
    workers=("w1",),
    groups={"warren_edges": ("m1", "m2")},
    variables={
        "warren_cluster_node_down_after": "15s",
        "warren_cluster_survive_loss_of": "zone",
        "warren_ingress_addresses": [floating.address_of(Cluster(name="outages"))],
        "warren_node_labels": {"zone": "{{ 'a' if inventory_hostname in ['m1', 'w1'] else 'b' }}"},
    },
)
ADDRESS = floating.address_of(CLUSTER)
IN_A = {"constraints": ["node.labels.zone == a"]}
SERVICES = {
    "db": {"mounts": [{"source": "data", "target": "/data"}]},
    "pinned": {"placement": IN_A},
    "wide": {"replicas": 3, "placement": {"max_per_node": 1}},
    "pushed": {"image": "local:1", "replicas": 2, "placement": {"spread": ["node.labels.zone"]}},
    "web": {**floating.web(CLUSTER), "mode": "replicated", "replicas": 4},
}
REPLICAS = {name: each.get("replicas", 1) for name, each in SERVICES.items()}
ENVIRONMENTS = """for p in /proc/[0-9]*; do
echo $(readlink $p/ns/net) $(tr '\\0' ' ' < $p/environ); done 2> /dev/null; true"""


@pytest.fixture(scope="module")
def cluster() -> Iterator[Cluster]:
    with CLUSTER.installed():
        archive, path = CLUSTER.directory / "image.tar", CLUSTER.directory / "apply.yml"
        image = f"{CLUSTER.registry}/hello:1"
        run(
            "skopeo",
            "copy",
            "--src-tls-verify=false",
            f"docker://{image}",
            f"oci-archive:{archive}",
        )
        CLUSTER.warren("image", "push", "--name", "local:1", archive)
        services = [
            {"name": name, "image": image, "env": {"SERVICE": name}, **each}
            for name, each in SERVICES.items()
        ]
        volumes = [{"name": "data", "node": "w1"}]
        path.write_text(yaml.safe_dump({"volumes": volumes, "services": services}))
        CLUSTER.warren("apply", "-f", path)
        yield CLUSTER


def running(*hosts: str) -> Counter[str]:
    """Returns the number of each service's tasks that have a process on the hosts."""
    outputs = (CLUSTER.ssh(host, ENVIRONMENTS) for host in hosts)
    tasks = {each for text in outputs for each in re.findall(r"(net:\S+).* SERVICE=(\w+)", text)}
    return Counter(service for _, service in tasks)


def planned(zone: str) -> dict:
    """Returns the plan for a zone, once the cluster is whole."""
    wait_for(lambda: running(*CLUSTER.hosts), Counter(REPLICAS).__eq__)
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=60)
    command = ("plan", "outage", "--label", f"zone={zone}", "--fail-on", "never")

    plan = wait_for(
        lambda: CLUSTER.warren_json(*command),
        lambda plan: not plan["warnings"] and "pushed images" in plan["outages"][0]["intact"],
    )
    return plan["outages"][0]


def tasks_in(outage: dict) -> Counter[str]:
    lasting = (each for each in outage["effects"] if each["ready_tasks"] is not None)
    return +Counter(REPLICAS | {each["name"]: each["ready_tasks"] for each in lasting})


def ready_nodes() -> set[str]:
    return {each["name"] for each in CLUSTER.warren_json("node", "ls") if each["state"] == "ready"}


def cut_power(zone: str) -> None:
    for host in ZONES[zone]:
        CLUSTER.fleet("kill", host)


def test_a_dry_run_warns_and_the_module_fails(cluster: Cluster) -> None:
    planned("a")
    accepted = {"each": "zone", "ignore": ["db", "pinned"]}

    service = {"name": "pushed", "image": "local:1", "placement": IN_A}
    checked = cluster.play("deploy-service.yml", "--check", services=[service])

    assert "without zone=a, service pushed is down" in " ".join(checked.split())
    cluster.run_module("warren_outage_plan", label="zone=a", ignore=["db", "pinned"])
    with pytest.raises(CommandFailed, match="without zone=b, quorum is down"):
        cluster.run_module("warren_outage_plan", **accepted)


def test_the_loss_of_a_zone_has_the_planned_effects(cluster: Cluster) -> None:
    outage = planned("a")

    cut_power("a")

    assert tasks_in(outage) == {"wide": 2, "pushed": 2, "web": 4}
    wait_until(lambda: not {"m1", "w1"} & ready_nodes(), seconds=180)
    wait_for(lambda: running(*ZONES["b"]), tasks_in(outage).__eq__)
    assert outage["intact"] == ["quorum", "ingress", "floating addresses", "pushed images"]
    wait_until(lambda: floating.status(ADDRESS) == 200, seconds=60)
    assert floating.holders(cluster, ADDRESS, *ZONES["b"]) == ["m2"]
    assert [each["name"] for each in outage["effects"] if each["kind"] == "volume"] == ["data"]
    pending = [each for each in cluster.warren_json("ps") if each["state"] == "pending"]
    reasons = {each["name"].partition(".")[0]: each["message"] for each in pending}
    messages = {each["name"]: each["message"] for each in outage["effects"]}
    assert reasons.keys() == {"db", "pinned", "wide"}
    assert messages["wide"] == f"2 of 3 ready: {reasons['wide']}"
    assert messages["pinned"] == f"0 of 1 ready: {reasons['pinned']}"


def test_the_loss_of_the_quorum_has_the_planned_effects(cluster: Cluster) -> None:
    cluster.boot(*cluster.hosts)
    outage = planned("b")

    cut_power("b")

    assert outage["intact"] == ["ingress", "floating addresses", "pushed images"]
    wait_until(lambda: floating.holders(cluster, ADDRESS, *ZONES["a"]) == ["m1"], seconds=60)
    assert "quorum" in cluster.warren("service", "scale", "web=5", succeeds=False)
    assert running(*ZONES["a"]) == tasks_in(outage)
    assert "web" not in tasks_in(outage)  # Its tasks have all moved to zone b.
