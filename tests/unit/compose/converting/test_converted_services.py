"""Tests each conversion rule for service keys with an example."""

from typing import Any

import pytest
from warren.compose.converting import convert, keys
from warren.compose.project import Project, SourceLocation
from warren.model.errors import InvalidInput

from tests.unit.compose.converting.shop import convert_services, convert_web, plain_web

AT = "compose.yaml:4: services.web"
"""The location of the first key that is passed to `convert_web`."""


def test_a_service_with_only_an_image_gets_the_defaults() -> None:
    converted = convert_services({"web": {"image": "web:1", "command": None, "entrypoint": None}})

    assert converted.sections == {
        "services": [plain_web()],
        "volumes": [],
        "configs": [],
        "secrets": [],
    }
    assert converted.notes == ()


@pytest.mark.parametrize(
    ("compose", "manifest"),
    [
        ({"command": ["a", "b c"]}, {"args": ["a", "b c"]}),
        ({"entrypoint": ["/x"], "command": ["a"]}, {"command": ["/x"], "args": ["a"]}),
        ({"entrypoint": [], "command": ["a"]}, {"command": ["a"]}),
        ({"environment": {"A": "1", "B": None, "C": True}}, {"env": {"A": "1", "C": "true"}}),
        ({"annotations": {"a": "1"}, "labels": {"b": ""}}, {"labels": {"a": "1", "b": ""}}),
        ({"platform": "linux/arm64/v8"}, {"architectures": ["arm64"]}),
        ({"hostname": "web"}, {"hostname": "web"}),
        ({"pull_policy": "if_not_present"}, {"pull": "missing"}),
        ({"user": "1000:1000", "working_dir": "/x"}, {"user": "1000:1000", "working_dir": "/x"}),
        ({"cpus": 0.5, "mem_limit": "67108864"}, {
            "resources": {"limits": {"cpus": 0.5, "memory": "64MiB"}}
        }),
        ({"cpu_quota": 50000, "cpu_period": 25000}, {"resources": {"limits": {"cpus": 2.0}}}),
        ({"mem_reservation": "1048576", "pids_limit": -1}, {
            "resources": {"reservations": {"memory": "1MiB"}}
        }),
        ({"shm_size": "134217728", "scale": 3}, {"shm_size": "128MiB", "replicas": 3}),
        ({"extra_hosts": ["nas=192.0.2.9"]}, {"extra_hosts": {"nas": "192.0.2.9"}}),
        ({"restart": "always"}, {"restart": {"condition": "any"}}),
        ({"restart": "unless-stopped"}, {"restart": {"condition": "any"}}),
        ({"restart": "no"}, {"restart": {"condition": "none"}}),
        ({"restart": "on-failure:3"}, {"restart": {"condition": "on_failure", "max_attempts": 3}}),
        ({"ipc": "private", "privileged": False, "read_only": False}, {}),
        ({"x-mine": 1, "env_file": [{"path": "/x/.env"}], "profiles": ["a"]}, {}),
    ],
)  # fmt: skip
def test_equivalent_keys_are_converted_without_notes(
    compose: dict[str, Any], manifest: dict[str, Any]
) -> None:
    assert convert_web(**compose) == (manifest, [])


@pytest.mark.parametrize(
    ("check", "health"),
    [
        ({"test": ["CMD", "/check", "-q"]}, {"exec": {"command": ["/check", "-q"]}}),
        ({"test": ["CMD-SHELL", "a | b"], "interval": "1m30s", "timeout": "5s", "retries": 9}, {
            "exec": {"command": ["/bin/sh", "-c", "a | b"]},
            "interval": "1m30s", "timeout": "5s", "retries": 9,
        }),
        ({"test": ["CMD", "a"], "start_period": "1m", "start_interval": "1s"}, {
            "exec": {"command": ["a"]},
        }),
        ({"test": ["CMD", "a"], "timeout": "2h", "retries": 300}, {
            "exec": {"command": ["a"]}, "timeout": "1h", "retries": 100,
        }),
        ({"test": ["NONE"]}, None),
        ({"test": ["CMD", "a"], "disable": True}, None),
    ],
)  # fmt: skip
def test_a_health_check_has_dockers_defaults(
    check: dict[str, Any], health: dict[str, Any] | None
) -> None:
    defaults = {"interval": "30s", "timeout": "30s", "retries": 3, "start_period": "3650d"}

    manifest, notes = convert_web(healthcheck=check)

    manifest.pop("update", None)
    assert manifest == ({"health": {**defaults, **health}} if health else {})
    assert notes == []


def test_a_health_check_interval_is_capped_at_one_hour() -> None:
    manifest, notes = convert_web(healthcheck={"test": ["CMD", "a"], "interval": "24h"})

    assert manifest["health"]["interval"] == "1h"
    assert notes == [
        f"{AT}.healthcheck.interval: 24h becomes 1h: the interval must be between 1s and 1h"
    ]


def test_privileges_are_converted_with_a_note_on_the_node_policy() -> None:
    manifest, notes = convert_web(
        cap_add=["NET_ADMIN", "CHOWN"],
        cap_drop=["ALL"],
        devices=[{"source": "/dev/net/tun", "target": "/dev/net/tun", "permissions": "rwm"}],
        sysctls={"net.core.somaxconn": "1024", "net.ipv4.tcp_syncookies": "0"},
        ulimits={"nproc": 65535, "nofile": {"soft": 20000, "hard": 40000}},
        security_opt=["no-new-privileges:true", "seccomp=unconfined", "label=disable"],
        read_only=True,
    )

    assert manifest == {
        "security": {
            "no_new_privileges": True,
            "capabilities": {"add": ["NET_ADMIN", "CHOWN"], "drop": ["ALL"]},
            "devices": [{"path": "/dev/net/tun"}],
            "sysctls": {"net.core.somaxconn": "1024", "net.ipv4.tcp_syncookies": "0"},
            "ulimits": {"nproc": "65535", "nofile": "20000:40000"},
            "seccomp": "unconfined",
            "read_only": True,
        }
    }
    nodes = "tasks run only on nodes whose inventory has"
    assert notes == [
        f"{AT}.cap_add: {nodes} warren_allow_capabilities: [NET_ADMIN]",
        f"compose.yaml:6: services.web.devices: {nodes} warren_allow_devices: [/dev/net/tun]",
        f"compose.yaml:7: services.web.sysctls: {nodes} warren_allow_sysctls: [net.core.somaxconn]",
        (
            "compose.yaml:9: services.web.security_opt[2]: is ignored: Warren does not set label "
            "for tasks"
        ),
    ]


@pytest.mark.parametrize(
    ("option", "profile"),
    [
        ("apparmor:unconfined", "unconfined"),
        ("apparmor=unconfined", "unconfined"),
        ("apparmor=site-web", "site-web"),
    ],
)
def test_an_apparmor_profile_is_kept_and_needs_a_node_policy(option: str, profile: str) -> None:
    manifest, (note,) = convert_web(security_opt=[option])

    assert manifest["security"]["apparmor"] == profile
    assert note.endswith(f"inventory has warren_allow_apparmor_profiles: [{profile}]")


def test_the_default_apparmor_profile_of_docker_becomes_that_of_warren() -> None:
    manifest, notes = convert_web(security_opt=["apparmor=docker-default"])

    assert (manifest["security"]["apparmor"], notes) == ("default", [])


def test_deploy_keys_are_converted_to_warren_fields() -> None:
    manifest, notes = convert_web(
        deploy={
            "mode": "replicated",
            "replicas": 4,
            "update_config": {"parallelism": 0, "order": "start-first", "failure_action": "pause"},
            "restart_policy": {"condition": "on-failure", "delay": "5s", "window": "2m0s"},
            "resources": {"limits": {"cpus": 1.0, "memory": "1073741824", "pids": 9}},
            "placement": {
                "constraints": ["node.role==manager", "node.platform.arch == x86_64"],
                "preferences": [{"spread": "node.labels.zone"}],
                "max_replicas_per_node": 2,
            },
            "labels": {"a": "b"},
            "endpoint_mode": "vip",
        }
    )

    assert manifest == {
        "replicas": 4,
        "update": {"parallelism": "100%", "order": "start_first", "on_failure": "pause"},
        "restart": {"condition": "on_failure", "delay": "5s", "window": "2m"},
        "resources": {"limits": {"cpus": 1, "memory": "1GiB", "pids": 9}},
        "placement": {
            "constraints": ["node.role == manager", "node.arch == x86_64"],
            "spread": ["node.labels.zone"],
            "max_per_node": 2,
        },
        "labels": {"a": "b"},
    }
    assert notes == []


def test_a_swarm_service_is_restarted_after_any_exit() -> None:
    of_stack = convert_services({"web": {"image": "web:1", "deploy": {"mode": "global"}}})
    limited = {"resources": {"limits": {"pids": 9}}}

    assert of_stack.sections["services"] == [
        {key: value for key, value in plain_web().items() if key != "restart"} | {"mode": "global"}
    ]
    assert convert_web(deploy=limited) == ({"resources": {"limits": {"pids": 9}}}, [])


@pytest.mark.parametrize(
    ("restart", "policy", "expected"),
    [
        ("no", {"delay": "5s"}, {"condition": "none", "delay": "5s"}),
        (
            "on-failure:3",
            {"condition": "on-failure"},
            {"condition": "on_failure", "max_attempts": 3},
        ),
        ("on-failure:3", {"max_attempts": 5}, {"condition": "on_failure", "max_attempts": 5}),
        ("on-failure:3", {"condition": "any"}, {"condition": "any"}),
        (
            "on-failure:3",
            {"max_attempts": 0, "delay": "5s"},
            {"condition": "on_failure", "delay": "5s"},
        ),
    ],
)
def test_restart_completes_a_restart_policy_unless_they_disagree(restart, policy, expected):
    found, _ = convert_web(restart=restart, deploy={"restart_policy": policy})

    assert found["restart"] == expected


def test_all_errors_are_reported_together_with_line_and_key() -> None:
    converted = convert_services(
        {
            "web": {"build": {"context": "/x"}, "uts": "host", "logging": {"driver": "syslog"}},
            "api": {"image": "api:1", "network_mode": "container:web", "stop_signal": "SIGTREM"},
            "old": {"image": "old:1", "ulimits": {"nofiles": 9}, "container": "x"},
        }
    )

    assert [str(each) for each in converted.refusals] == [
        "compose.yaml:4: services.web.uts: each task has its own hostname: remove this key",
        "compose.yaml:7: services.api.network_mode: container:web: each task has its own network "
        "namespace: remove this key, and connect to it by name instead of localhost",
        "compose.yaml:8: services.api.stop_signal: 'SIGTREM' is not a signal (did you mean "
        "SIGTERM?)",
        "compose.yaml:11: services.old.container: this Compose key is not supported: remove it",
        "compose.yaml:10: services.old.ulimits: 'nofiles' is not one of "
        "as, core, cpu, data, fsize, locks, memlock, msgqueue, nice, nofile, nproc, rss, rtprio, "
        "rttime, sigpending, stack",
    ]


def test_a_key_shared_by_many_services_is_reported_once() -> None:
    services = {name: {"image": "a:1", "tty": True, "uts": "host"} for name in "abc"}
    paths = [f"services.{name}.{key}" for name in services for key in ("tty", "uts")]
    locations = dict.fromkeys(paths, SourceLocation(file="x.yaml", line=1))

    converted = convert(Project(name="x", directory="/x", services=services, locations=locations))

    assert converted.warning_lines == (
        "x.yaml:1: services.a.tty (and 2 more): is ignored: tasks have no terminal: open one with "
        "warren exec NAME -- sh",
    )
    with pytest.raises(InvalidInput) as error:
        converted.raise_for_errors()
    assert str(error.value) == (
        "x.yaml:1: services.a.uts (and 2 more): each task has its own hostname: remove this key"
    )


@pytest.mark.parametrize(
    "key",
    [name for name, key in keys.SERVICE.items() if key.support is keys.Support.REJECTED],
)
def test_rejected_keys_use_the_message_from_the_table(key: str) -> None:
    _, notes = convert_web(**{key: "anything"})

    assert notes == [f"{AT}.{key}: {keys.SERVICE[key].text}"]


def test_x_warren_fields_override_the_converted_ones() -> None:
    own = {"routes": [{"host": "shop.example"}], "security": {"hardened": True}, "replicas": 2}

    assert convert_web(scale=1, read_only=True, **{"x-warren": own}) == (
        {
            "routes": [{"host": "shop.example"}],
            "security": {"no_new_privileges": False, "read_only": True, "hardened": True},
            "replicas": 2,
        },
        [],
    )


def test_the_port_of_a_route_needs_no_expose() -> None:
    routes = [{"host": "a.example", "port": 8080}, {"host": "b.example", "port": "3000"}]

    found, notes = convert_web(
        ports=[{"target": 3000, "published": "81"}], **{"x-warren": {"routes": routes}}
    )

    assert (found["ports"], notes) == ([{"target": 3000, "published": 81}, {"target": 8080}], [])


def test_errors_in_x_warren_are_reported_at_that_key() -> None:
    _, notes = convert_web(**{"x-warren": {"replcas": 2, "affinity": "x"}})
    _, alone = convert_web(**{"x-warren": "hub"})

    assert notes == [
        f"{AT}.x-warren.replcas: unknown key (did you mean replicas?)",
        f"{AT}.x-warren.affinity: 'x' is not one of none, source",
    ]
    assert alone == [f"{AT}.x-warren: must be a mapping of Warren service fields"]


def test_a_value_that_only_compose_can_read_is_rejected() -> None:
    _, notes = convert_web(tmpfs=["/run:size=50%"], expose=["web"])

    assert notes == [
        "compose.yaml:4: services.web.tmpfs: is invalid: '50%' is not a size; use a value such as "
        "256MiB, 1.5GB or a number of bytes",
        "compose.yaml:5: services.web.expose: is invalid: invalid literal for int() with base 10: "
        "'web'",
    ]


def test_a_key_with_a_bracket_is_rejected_like_others() -> None:
    _, notes = convert_web(**{"x-warren": {"labels": {"a]": [1]}}})

    assert [note.partition(": ")[0] for note in notes] == ["compose.yaml:4"]


def test_omitted_fields_are_reset_to_their_defaults() -> None:
    converted = convert_services({"web": {"image": "web:1", "scale": 2}})

    (whole,) = converted.sections_with_defaults["services"]

    assert {key: value for key, value in whole.items() if value is not None} == {
        **plain_web(),
        "replicas": 2,
    }
    assert {"env", "ports", "mounts", "health", "placement", "update"} <= whole.keys()
