"""Builds Docker API responses for a small Swarm.

The Swarm has one manager, two workers, two stacks, and one service that is not in a stack.
"""

import base64
from typing import Any

STACK = "com.docker.stack.namespace"
SECOND = 1_000_000_000


def swarm() -> dict[str, Any]:
    """Returns new objects for the sections that `clusters.parse` takes."""
    return {
        "services": [web(), database(), agent(), registry()],
        "nodes": [
            node("m1", "10.0.0.11", role="manager", leader=True),
            node("w1", "10.0.0.21", labels={"disk": "ssd"}),
            node("w2", "10.0.0.22", engine={"rack": "r2"}),
        ],
        "tasks": [
            task("shop_web", 1, "w1"),
            task("shop_web", 2, "w2"),
            task("shop_db", 1, "w1"),
            *(task("watch_agent", 0, each) for each in ("m1", "w1", "w2")),
            task("registry", 1, "m1"),
        ],
        "configs": [stored("shop_settings", "shop", b"[shop]\ncurrency = EUR\n")],
        "secrets": [stored("shop_db_password", "shop")],
        "networks": [network("shop_default", "shop"), network("ingress", "", Ingress=True)],
        "volumes": [
            {"Name": "shop_data", "Driver": "local", "Options": None, "UsageData": {"Size": 2**30}}
        ],
        "images": [],
    }


def service(name: str, stack: str, container: dict[str, Any], **more: Any) -> dict[str, Any]:
    """Returns a service. `more` holds keys of its spec, and `template` those of its task
    template.
    """
    template = more.pop("template", {})
    labels = {STACK: stack, "com.docker.stack.image": "x"} if stack else {}
    return {
        "ID": f"id-{name}",
        "Version": {"Index": 21},
        "Spec": {
            "Name": name,
            "Labels": labels,
            "TaskTemplate": {
                "ContainerSpec": {"Labels": {STACK: stack} if stack else {}, **container},
                "Runtime": "container",
                "ForceUpdate": 0,
                **template,
            },
            "Mode": {"Replicated": {"Replicas": 1}},
            **more,
        },
        "Endpoint": {"Spec": {}},
    }


def web() -> dict[str, Any]:
    """Returns a service with a port, a config and a secret."""
    container = {
        "Image": "registry.example/shop:1.6",
        "Args": ["serve", "--port", "8080"],
        "Env": ["CURRENCY=EUR", "HOST={{.Node.Platform.OS}}"],
        "Healthcheck": {"Test": ["CMD-SHELL", "exit 0"], "Interval": 10 * SECOND, "Retries": 3},
        "Configs": [reference("Config", "shop_settings", "/etc/shop.ini")],
        "Secrets": [reference("Secret", "shop_db_password", "db_password")],
        "Privileges": {"CredentialSpec": None, "SELinuxContext": None},
        "Isolation": "default",
    }
    port = {"Protocol": "tcp", "TargetPort": 8080, "PublishedPort": 80, "PublishMode": "ingress"}
    template = {
        "Networks": [{"Target": "id-shop_default", "Aliases": ["web"]}],
        "Resources": {"Limits": {"NanoCPUs": 500_000_000, "MemoryBytes": 2**28}},
        "RestartPolicy": {"Condition": "any", "Delay": 5 * SECOND, "MaxAttempts": 0},
    }
    return service(
        "shop_web",
        "shop",
        container,
        template=template,
        Mode={"Replicated": {"Replicas": 2}},
        EndpointSpec={"Mode": "vip", "Ports": [port]},
        UpdateConfig={"Parallelism": 2, "Order": "start-first", "FailureAction": "rollback"},
    )


def database() -> dict[str, Any]:
    """Returns a service with a volume, on one node."""
    mount = {
        "Type": "volume",
        "Source": "shop_data",
        "Target": "/data",
        "VolumeOptions": {"Labels": {STACK: "shop"}},
    }
    container = {
        "Image": "registry.example/db:16",
        "User": "999",
        "StopGracePeriod": 60 * SECOND,
        "Mounts": [mount],
        "Secrets": [reference("Secret", "shop_db_password", "db_password")],
    }
    template = {
        "Networks": [{"Target": "id-shop_default", "Aliases": ["db"]}],
        "Placement": {"Constraints": ["node.id == id-w1", "node.labels.disk==SSD"]},
    }
    return service("shop_db", "shop", container, template=template)


def agent() -> dict[str, Any]:
    """Returns a global service with a bind mount."""
    mount = {"Type": "bind", "Source": "/var/log", "Target": "/logs", "ReadOnly": True}
    container = {"Image": "agent:3", "Mounts": [mount]}
    return service("watch_agent", "watch", container, Mode={"Global": {}})


def registry() -> dict[str, Any]:
    """Returns a service that is not in a stack."""
    return service("registry", "", {"Image": "registry:2"})


def reference(kind: str, name: str, target: str) -> dict[str, Any]:
    """Returns a service's reference to a file. `kind` is `Config` or `Secret`."""
    file = {"Name": target, "UID": "0", "GID": "0", "Mode": 0o444}
    return {"File": file, f"{kind}ID": f"id-{name}", f"{kind}Name": name}


def stored(name: str, stack: str, data: bytes | None = None) -> dict[str, Any]:
    """Returns a config, or a secret if `data` is None."""
    spec: dict[str, Any] = {"Name": name, "Labels": {STACK: stack} if stack else {}}
    if data is not None:
        spec["Data"] = base64.b64encode(data).decode()
    return {"ID": f"id-{name}", "Version": {"Index": 11}, "Spec": spec}


def network(name: str, stack: str, **more: Any) -> dict[str, Any]:
    """Returns a network as `docker network inspect` prints it."""
    labels = {STACK: stack} if stack else {}
    return {"Name": name, "Id": f"id-{name}", "Driver": "overlay", "Labels": labels, **more}


def node(
    name: str,
    address: str,
    *,
    role: str = "worker",
    leader: bool = False,
    labels: dict[str, str] | None = None,
    engine: dict[str, str] | None = None,
    state: str = "ready",
) -> dict[str, Any]:
    """Returns a node with two CPUs and 4 GiB of memory."""
    found: dict[str, Any] = {
        "ID": f"id-{name}",
        "Spec": {"Labels": labels or {}, "Role": role, "Availability": "active"},
        "Description": {
            "Hostname": name,
            "Platform": {"Architecture": "x86_64", "OS": "linux"},
            "Resources": {"NanoCPUs": 2 * SECOND, "MemoryBytes": 2**32},
            "Engine": {"EngineVersion": "27.5.1", "Labels": engine or {}},
        },
        "Status": {"State": state, "Addr": address},
    }
    if role == "manager":
        manager = {"Leader": leader, "Reachability": "reachable", "Addr": f"{address}:2377"}
        found["ManagerStatus"] = manager
    return found


def task(name: str, slot: int, host: str, state: str = "running") -> dict[str, Any]:
    """Returns a task of the service `name`."""
    return {
        "ID": f"task-{name}-{slot}-{host}",
        "ServiceID": f"id-{name}",
        "NodeID": f"id-{host}",
        "Slot": slot,
        "Status": {"State": state, "ContainerStatus": {"ContainerID": "c0ffee"}},
        "DesiredState": "shutdown" if state in ("complete", "failed", "shutdown") else "running",
        "CreatedAt": f"2026-06-01T12:00:{slot:02}Z",
    }
