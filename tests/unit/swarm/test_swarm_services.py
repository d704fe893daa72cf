"""Tests the conversion of Docker API services to Compose's long form."""

from typing import Any

import pytest
from warren.compose.project import Note
from warren.swarm import clusters, services
from warren.swarm.scopes import StackScope

from tests.unit.swarm import answers
from tests.unit.swarm.answers import SECOND


def composed(
    service: dict[str, Any], stack: str = "shop"
) -> tuple[dict[str, Any] | None, StackScope]:
    swarm = clusters.parse(answers.swarm() | {"services": [service]})
    scope = StackScope(swarm=swarm, stack=stack)
    return services.to_compose(swarm.services[service["ID"]], scope), scope


def convert_container(container: dict[str, Any], **more: Any) -> tuple[dict[str, Any], list[str]]:
    """Converts a service with this container spec. Returns its keys, except `deploy`, and the
    notes.
    """
    found, scope = composed(answers.service("shop_a", "shop", container, **more))
    assert found is not None
    return {key: value for key, value in found.items() if key != "deploy"}, texts(scope)


def deployed(**more: Any) -> dict[str, Any]:
    found, _ = composed(answers.service("shop_a", "shop", {}, **more))
    assert found is not None
    return {key: value for key, value in found["deploy"].items() if key != "mode"}


def texts(scope: StackScope) -> list[str]:
    return [f"{note.path}: {note.text}" for note in scope.notes]


def test_a_service_matches_its_original_stack_file() -> None:
    found, scope = composed(answers.web())

    assert found == {
        "image": "registry.example/shop:1.6",
        "command": ["serve", "--port", "8080"],
        "environment": {"CURRENCY": "EUR"},
        "healthcheck": {"test": ["CMD-SHELL", "exit 0"], "interval": "10s", "retries": 3},
        "configs": [file("settings", "/etc/shop.ini")],
        "secrets": [file("db_password", "db_password")],
        "ports": [{"mode": "ingress", "target": 8080, "published": "80", "protocol": "tcp"}],
        "networks": {"default": {}},
        "deploy": {
            "mode": "replicated",
            "replicas": 2,
            "resources": {"limits": {"cpus": 0.5, "memory": "268435456"}},
            "update_config": {
                "parallelism": 2,
                "failure_action": "rollback",
                "order": "start-first",
            },
        },
    }
    left_out = (
        "is not imported, because its value has a template. Warren has placeholders only for "
    )
    assert [note.path for note in scope.notes] == ["services.web.environment.HOST"]
    assert scope.notes[0].text.startswith(left_out)


def file(source: str, target: str) -> dict[str, str]:
    return {"source": source, "target": target, "uid": "0", "gid": "0", "mode": "0444"}


@pytest.mark.parametrize(
    ("given", "expected"),
    [
        ({"Command": ["/a", "b"]}, {"entrypoint": ["/a", "b"]}),
        ({"Env": ["A=b=c", "B=", "C"]}, {"environment": {"A": "b=c", "B": "", "C": None}}),
        ({"Env": ["ID={{.Task.Slot}}"]}, {"environment": {"ID": "{{.Task.Slot}}"}}),
        ({"Hostname": "{{.Node.Hostname}}"}, {"hostname": "{{.Node.Hostname}}"}),
        (
            {"Mounts": [{"Type": "volume", "Source": "a{{.Task.Slot}}", "Target": "/a"}]},
            {"volumes": [{"type": "volume", "source": "a{{.Task.Slot}}", "target": "/a"}]},
        ),
        ({"Hosts": ["10.0.0.1 a b"]}, {"extra_hosts": ["a=10.0.0.1", "b=10.0.0.1"]}),
        ({"TTY": False, "ReadOnly": True, "Init": False}, {"read_only": True, "init": False}),
        ({"CapabilityAdd": ["CAP_NET_ADMIN"]}, {"cap_add": ["NET_ADMIN"]}),
        (
            {"Ulimits": [{"Name": "nofile", "Soft": 10, "Hard": 20}]},
            {"ulimits": {"nofile": {"soft": 10, "hard": 20}}},
        ),
        ({"DNSConfig": {"Nameservers": ["10.0.0.2"], "Search": None}}, {"dns": ["10.0.0.2"]}),
        ({"Healthcheck": {"Test": ["NONE"]}}, {"healthcheck": {"test": ["NONE"]}}),
        (
            {"Privileges": {"NoNewPrivileges": True, "Seccomp": {"Mode": "unconfined"}}},
            {"security_opt": ["no-new-privileges:true", "seccomp:unconfined"]},
        ),
        (
            {"Privileges": {"AppArmor": {"Mode": "disabled"}}},
            {"security_opt": ["apparmor:unconfined"]},
        ),
        (
            {"Mounts": [{"Type": "tmpfs", "Target": "/a", "TmpfsOptions": {"SizeBytes": 9}}]},
            {"volumes": [{"type": "tmpfs", "target": "/a", "tmpfs": {"size": "9"}}]},
        ),
        (
            {"Mounts": [{"Type": "volume", "Source": "shop_a", "Target": "/a", "ReadOnly": True}]},
            {
                "volumes": [
                    {"type": "volume", "source": "shop_a", "target": "/a", "read_only": True}
                ]
            },
        ),
        ({"Labels": {"a": "b", "com.docker.stack.image": "x"}}, {"labels": {"a": "b"}}),
    ],
)
def test_a_container_spec_is_converted_to_compose_keys(
    given: dict[str, Any], expected: dict[str, Any]
) -> None:
    assert convert_container(given) == (expected, [])


@pytest.mark.parametrize(
    ("given", "note"),
    [
        (
            {"Hostname": "{{.Node.Platform.OS}}"},
            "services.a.hostname: {{.Node.Platform.OS}} is not imported: tasks get hostnames "
            "from the service name, such as web.1",
        ),
        (
            {"Privileges": {"CredentialSpec": {"Config": "x"}}},
            "services.a.credential_spec: is not imported: it applies to Windows containers, and "
            "Warren supports only Linux",
        ),
        (
            {"Mounts": [{"Type": "cluster", "Source": "csi", "Target": "/a"}]},
            "services.a.volumes[0]: the cluster mount at /a is not imported: Warren supports "
            "volume, bind and tmpfs",
        ),
        (
            {"Later": {"A": 1}},
            "services.a: the Swarm key Later is not imported: check whether the service needs it",
        ),
    ],
)
def test_unsupported_settings_are_reported_with_advice(given: dict[str, Any], note: str) -> None:
    assert convert_container(given) == ({}, [note])


def test_a_plugin_is_not_imported() -> None:
    plugin = answers.service("shop_a", "shop", {})
    plugin["Spec"]["TaskTemplate"] = {"PluginSpec": {"Name": "x"}, "Runtime": "plugin"}

    found, scope = composed(plugin)

    text = "is not imported: it is a Docker plugin. Install what it provides directly on the hosts"
    assert (found, scope.notes) == (None, [Note(path="services.a", text=text)])


def test_the_port_that_the_swarm_has_chosen_stays() -> None:
    service = answers.service("shop_a", "shop", {}, EndpointSpec={"Ports": [{"TargetPort": 80}]})
    service["Endpoint"] = {"Ports": [{"TargetPort": 80, "PublishedPort": 30000}]}

    found, _ = composed(service)

    assert found is not None
    port = {"mode": "ingress", "target": 80, "published": "30000", "protocol": "tcp"}
    assert found["ports"] == [port]


@pytest.mark.parametrize(
    ("target", "problem"), [("id-lan", "lan uses the macvlan driver"), ("x7k1", "x7k1 is unknown")]
)
def test_a_network_that_may_expose_the_service_is_rejected(target: str, problem: str) -> None:
    swarm = answers.swarm()
    swarm["networks"].append(answers.network("lan", "", Driver="macvlan"))
    scope = StackScope(swarm=clusters.parse(swarm), stack="shop")
    template = {"Networks": [{"Target": target}]}

    services.to_compose(answers.service("shop_a", "shop", {}, template=template), scope)

    assert texts(scope) == [
        f"services.a.networks: network {problem}, so clients may reach the service without a "
        "published port. Publish its ports"
    ]


def test_aliases_are_kept_except_the_service_name() -> None:
    template = {"Networks": [{"Target": "id-shop_default", "Aliases": ["cache", "a"]}]}

    found, _ = convert_container({}, template=template)

    assert found == {"networks": {"default": {"aliases": ["cache"]}}}


@pytest.mark.parametrize(
    ("mode", "expected"),
    [
        ({"Replicated": {"Replicas": 0}}, {"mode": "replicated", "replicas": 0}),
        ({"Global": {}}, {"mode": "global"}),
        (
            {"ReplicatedJob": {"MaxConcurrent": 2, "TotalCompletions": 5}},
            {"mode": "replicated-job", "replicas": 5},
        ),
        ({"GlobalJob": {}}, {"mode": "global-job"}),
    ],
)
def test_modes_have_the_names_of_compose(mode: dict[str, Any], expected: dict[str, Any]) -> None:
    found, _ = composed(answers.service("shop_a", "shop", {}, Mode=mode))

    assert found == {"deploy": expected}


def test_swarm_defaults_are_omitted() -> None:
    update = {"Parallelism": 1, "FailureAction": "pause", "Monitor": 5 * SECOND}
    restart = {"Condition": "any", "Delay": 5 * SECOND, "MaxAttempts": 0}

    found = deployed(
        UpdateConfig={**update, "MaxFailureRatio": 0, "Order": "stop-first"},
        template={"RestartPolicy": restart},
    )

    assert found == {"replicas": 1}


def test_placement_names_nodes_and_labels_as_warren_will() -> None:
    placement = {
        "Constraints": [
            "node.id==id-w2",
            "Node.Hostname != m1",
            "engine.labels.rack == R2",
            "node.labels.disk==SSD",
            "node.role==worker",
        ],
        "Preferences": [{"Spread": {"SpreadDescriptor": "engine.labels.rack"}}],
        "MaxReplicas": 2,
    }

    assert deployed(template={"Placement": placement})["placement"] == {
        "constraints": [
            "node.hostname == w2",
            "node.hostname != m1",
            "node.labels.rack == r2",
            "node.labels.disk == ssd",
            "node.labels.swarm-role == worker",
        ],
        "preferences": [{"spread": "node.labels.rack"}],
        "max_replicas_per_node": 2,
    }


def test_a_constraint_on_a_node_that_is_gone_is_left_out() -> None:
    template = {"Placement": {"Constraints": ["node.id==gone"]}}

    assert convert_container({}, template=template)[1] == [
        "services.a.deploy.placement.constraints[0]: node.id==gone is not imported: no Swarm node "
        "matches it. Select a node with node.name"
    ]


def test_resources_are_in_numbers_that_compose_reads() -> None:
    resources = {
        "Limits": {"NanoCPUs": 1_500_000_000, "Pids": 100},
        "Reservations": {
            "MemoryBytes": 1024,
            "GenericResources": [{"DiscreteResourceSpec": {"Kind": "GPU", "Value": 1}}],
        },
    }

    assert deployed(template={"Resources": resources})["resources"] == {
        "limits": {"cpus": 1.5, "pids": 100},
        "reservations": {
            "memory": "1024",
            "generic_resources": [{"discrete_resource_spec": {"kind": "GPU", "value": 1}}],
        },
    }
