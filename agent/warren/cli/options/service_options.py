"""The options of `warren service create` and `update`, and their conversion to a manifest.

The result goes through the manifest parser, so invalid values produce the same errors as in a file.
"""

import argparse
import re
from collections.abc import Sequence
from typing import Any

from warren.cli import common, deploy
from warren.cli.common import Options
from warren.cli.options import field_options, update_options
from warren.cli.parser import Parser
from warren.model import manifest
from warren.model.errors import InvalidInput
from warren.model.services import ServiceSpec

HEALTH_CHECK_KINDS = ("http", "tcp", "exec")

_PORT_FORM = "[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]"


def add_create_options(parser: Parser) -> None:
    """Adds the options of `service create`."""
    parser.add_argument("name", nargs="?", metavar="NAME")
    parser.add_argument("image", nargs="?", metavar="IMAGE")
    parser.add_argument(
        "args", nargs="*", metavar="ARG", help="arguments for the container's process"
    )
    parser.arguments = "args"
    parser.add_argument(
        "-f",
        "--file",
        metavar="FILE",
        help="read the service from a manifest file instead of the options",
    )
    _add_shared(parser)


def add_update_options(parser: argparse.ArgumentParser) -> None:
    """Adds the options of `service update`."""
    parser.add_argument("service", metavar="SERVICE")
    parser.add_argument("--image", metavar="IMAGE", help="new image")
    parser.add_argument(
        "--arg",
        action="append",
        default=[],
        metavar="ARG",
        dest="args",
        help="replace the process's arguments (repeat for each argument)",
    )
    parser.add_argument(
        "--env-rm",
        action="append",
        default=[],
        metavar="KEY",
        help="remove an environment variable (repeatable)",
    )
    parser.add_argument(
        "--label-rm", action="append", default=[], metavar="KEY", help="remove a label (repeatable)"
    )
    parser.add_argument(
        "--no-autoscale",
        action="store_true",
        help="stop autoscaling and keep the current number of replicas; with other --autoscale "
        "options, replace all autoscale settings",
    )
    parser.add_argument(
        "--no-traffic-policy",
        action="store_true",
        help="return to the default traffic policy; with other --traffic-policy options, replace "
        "the whole policy",
    )
    parser.add_argument(
        "--no-export-to", action="store_true", help="stop exporting the service to peered clusters"
    )
    _add_shared(parser)
    update_options.add_removal_options(parser)


def _add_shared(parser: argparse.ArgumentParser) -> None:
    tasks = parser.add_argument_group("tasks")
    tasks.add_argument("--replicas", metavar="N", help="number of tasks (default: 1)")
    tasks.add_argument(
        "--mode",
        metavar="replicated|global|job",
        help="service mode, which cannot be changed later; global runs one task on each node; "
        "for job, see warren job run",
    )
    tasks.add_argument(
        "-e",
        "--env",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set an environment variable (repeatable)",
    )
    tasks.add_argument("--command", metavar="WORD", help="override the image's entrypoint")
    tasks.add_argument("-u", "--user", metavar="USER[:GROUP]", help="user to run the process as")
    tasks.add_argument(
        "-w", "--working-dir", metavar="DIRECTORY", help="working directory of the process"
    )
    tasks.add_argument("--shm-size", metavar="SIZE", help="size of /dev/shm (default: 64MiB)")
    tasks.add_argument("--stop-signal", metavar="SIGNAL", help="signal that stops the process")
    tasks.add_argument(
        "--stop-grace-period", metavar="DURATION", help="time between the stop signal and SIGKILL"
    )
    tasks.add_argument(
        "--drain-delay",
        metavar="DURATION",
        help="time between a task's last new connection and its stop signal (default: 2s)",
    )
    tasks.add_argument("--pull", metavar="missing|always|never", help="when to pull the image")
    tasks.add_argument(
        "--registry-secret",
        metavar="NAME",
        help="secret with the registry credentials for pulling the image",
    )
    ports = parser.add_argument_group("ports")
    ports.add_argument(
        "-p",
        "--publish",
        action="append",
        default=[],
        metavar=_PORT_FORM,
        help="declare a port or a range such as 8000-8100; with PUBLISHED, publish it on all "
        "nodes; PROTOCOL is tcp, udp, http, http2 or grpc (repeatable)",
    )
    ports.add_argument(
        "--publish-host",
        action="append",
        default=[],
        metavar=_PORT_FORM,
        help="publish a port only on the nodes that run a task (repeatable)",
    )
    ports.add_argument(
        "--affinity",
        metavar="none|source",
        help="session affinity; source sends all connections of a client to the same task",
    )
    ports.add_argument(
        "--allow-from",
        action="append",
        default=[],
        metavar="SERVICE|NETWORK",
        help="only allow connections from this service or network (repeatable)",
    )
    health = parser.add_argument_group(
        "health check (use one of --health-http, --health-tcp and --health-command)"
    )
    health.add_argument(
        "--health-http",
        metavar="PATH",
        help="check with a GET request for this path, such as /healthz",
    )
    health.add_argument(
        "--health-tcp", action="store_true", help="check that a TCP connection is accepted"
    )
    health.add_argument(
        "--health-command",
        metavar="COMMAND",
        help="check with this command in the task; it must exit with 0",
    )
    health.add_argument(
        "--health-port", metavar="PORT", help="port to check (default: the first TCP port)"
    )
    health.add_argument(
        "--health-header",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="header for the HTTP check (repeatable)",
    )
    health.add_argument(
        "--health-status", metavar="STATUSES", help="expected HTTP status codes (default: 200-399)"
    )
    health.add_argument(
        "--health-interval", metavar="DURATION", help="time between checks (default: 5s)"
    )
    health.add_argument(
        "--health-timeout", metavar="DURATION", help="timeout for each check (default: 2s)"
    )
    health.add_argument(
        "--health-retries",
        metavar="N",
        help="consecutive failures after which a task is unhealthy (default: 3)",
    )
    health.add_argument(
        "--health-start-period",
        metavar="DURATION",
        help="time after the start during which failures do not count",
    )
    health.add_argument(
        "--health-threshold",
        metavar="N",
        help="consecutive successes after which a task is healthy (default: 1)",
    )
    resources = parser.add_argument_group("resources")
    resources.add_argument(
        "--limit-memory", metavar="SIZE", help="memory limit per task, such as 256MiB"
    )
    resources.add_argument("--limit-cpus", metavar="N", help="CPU limit per task, such as 0.5")
    resources.add_argument("--limit-pids", metavar="N", help="maximum number of processes per task")
    resources.add_argument(
        "--reserve-memory", metavar="SIZE", help="memory to reserve for each task"
    )
    resources.add_argument("--reserve-cpus", metavar="N", help="CPUs to reserve for each task")
    resources.add_argument("--gpus", metavar="N|all", help="NVIDIA GPUs to reserve for each task")
    resources.add_argument(
        "--reserve-device",
        action="append",
        default=[],
        metavar="KIND=N|all",
        help="devices of a CDI kind, such as amd.com/gpu, to reserve for each task (repeatable)",
    )
    where = parser.add_argument_group("placement, restarts and labels")
    where.add_argument(
        "--constraint",
        action="append",
        default=[],
        metavar="TEXT",
        help="placement constraint, such as 'node.labels.zone in north, south' (repeatable)",
    )
    where.add_argument("--max-per-node", metavar="N", help="maximum number of tasks on one node")
    where.add_argument(
        "--spread",
        action="append",
        default=[],
        metavar="PROPERTY",
        help="spread tasks evenly over the values of this property, such as node.labels.zone; "
        "repeat to spread further within each value",
    )
    where.add_argument(
        "--pack", action=argparse.BooleanOptionalAction, help="fill one node before using the next"
    )
    for flag, has in (("--with", "run a task"), ("--apart-from", "run no task")):
        about = f"only use nodes that {has} of this service (repeatable)"
        where.add_argument(flag, action="append", default=[], metavar="SERVICE", help=about)
    where.add_argument("--ranking", metavar="RANKING", help="place new tasks by this ranking")
    where.add_argument(
        "--ranking-required",
        action=argparse.BooleanOptionalAction,
        help="keep new tasks pending while the ranking is missing or has expired",
    )
    where.add_argument(
        "--restart-condition",
        metavar="any|on_failure|none",
        help="when to restart a task that exits",
    )
    where.add_argument("--restart-delay", metavar="DURATION", help="delay before a restart")
    where.add_argument(
        "--restart-max-attempts", metavar="N", help="maximum number of restart attempts"
    )
    where.add_argument(
        "-l",
        "--label",
        action="append",
        default=[],
        metavar="KEY=VALUE",
        help="set a label (repeatable)",
    )
    files = parser.add_argument_group("files")
    form = "NAME[,target=PATH][,mode=0400][,uid=N][,gid=N][,version=N][,follow=false]"
    files.add_argument(
        "--secret",
        action="append",
        default=[],
        metavar=form,
        help="mount a secret under /run/secrets (repeatable)",
    )
    files.add_argument(
        "--config",
        action="append",
        default=[],
        metavar=f"{form}[,template=true]",
        help="mount a config at its target, or under /run/configs (repeatable)",
    )
    files.add_argument(
        "--mount",
        action="append",
        default=[],
        metavar="source=VOLUME,target=PATH[,type=bind|tmpfs][,read_only=true][,size=64MiB][,mode=1777]",
        help="mount a volume, a host path or a tmpfs; from_image=true populates a new volume "
        "from the image, and per_slot=true gives each slot its own (repeatable)",
    )
    field_options.add_options(parser)
    update_options.add_options(parser)


def manifests(options: Options) -> list[Any]:
    """Returns the manifests in the file, or the single manifest that the options describe."""
    if options.file:
        if options.name:
            raise InvalidInput("cannot be combined with --file", path="NAME")
        return deploy.read_manifests(options.file)
    if not options.name or not options.image:
        raise InvalidInput("specify NAME and IMAGE, or --file")
    return [_drop_empty(_manifest(options, options.name))]


def changed_manifest(options: Options, before: ServiceSpec) -> dict[str, Any]:
    """Returns a partial manifest with only the keys that the options change.

    Nested settings, `env` and `labels` are merged with their current values. Lists are replaced.
    """
    given = _drop_empty(_manifest(options, before.name))
    now = manifest.service_to_dict(before)
    if any(kind in given.get("health", {}) for kind in HEALTH_CHECK_KINDS):
        kept = now.get("health") or {}
        now["health"] = {key: kept[key] for key in kept if key not in HEALTH_CHECK_KINDS}
    for key, removed in (("env", options.env_rm), ("labels", options.label_rm)):
        if removed:
            kept = {k: v for k, v in now.get(key, {}).items() if k not in removed}
            now[key], given[key] = kept, given.get(key, {})
    for key in ("autoscale", "traffic_policy", "export_to"):
        if getattr(options, f"no_{key}"):
            now[key] = None
            given.setdefault(key, None)
    update, removes = now.get("update") or {}, options.no_smoke or options.no_analysis
    if removes or "update" in given:
        given.setdefault("update", {})
        now["update"] = update_options.retained_settings(update, given["update"], options)
    return {key: _merge(now.get(key), value) for key, value in given.items()}


def _merge(before: Any, given: Any) -> Any:
    if given is True and isinstance(before, dict):  # `--proxy` keeps the proxy's settings.
        return before
    if not isinstance(before, dict) or not isinstance(given, dict):
        return given
    laid = {key: _merge(before.get(key), value) for key, value in given.items()}
    return {**before, **laid}


def _manifest(options: Options, name: str) -> dict[str, Any]:
    return {
        "name": name,
        "image": options.image,
        "args": options.args,
        "command": [options.command] if options.command else None,
        "env": common.parse_pairs(options.env, "--env"),
        "user": options.user,
        "working_dir": options.working_dir,
        "shm_size": options.shm_size,
        "mode": options.mode,
        "replicas": options.replicas,
        "ports": [
            *(_port(text, "mesh") for text in options.publish),
            *(_port(text, "host") for text in options.publish_host),
        ],
        "affinity": options.affinity,
        "allow_from": options.allow_from,
        "health": _health(options),
        "drain_delay": options.drain_delay,
        "resources": {
            "limits": {
                "memory": options.limit_memory,
                "cpus": options.limit_cpus,
                "pids": options.limit_pids,
            },
            "reservations": {
                "memory": options.reserve_memory,
                "cpus": options.reserve_cpus,
                "gpus": options.gpus,
                "devices": common.parse_pairs(options.reserve_device, "--reserve-device"),
            },
        },
        "placement": {
            "constraints": options.constraint,
            "max_per_node": options.max_per_node,
            "spread": options.spread,
            "pack": options.pack,
            "with": getattr(options, "with"),
            "apart_from": options.apart_from,
            "ranking": options.ranking,
            "ranking_required": options.ranking_required,
        },
        "restart": {
            "condition": options.restart_condition,
            "delay": options.restart_delay,
            "max_attempts": options.restart_max_attempts,
        },
        "pull": options.pull,
        "registry_secret": options.registry_secret,
        "stop_signal": options.stop_signal,
        "stop_grace_period": options.stop_grace_period,
        "labels": common.parse_pairs(options.label, "--label"),
        "secrets": [_reference(text, "--secret") for text in options.secret],
        "configs": [_reference(text, "--config") for text in options.config],
        "mounts": [_settings(text.split(","), "--mount") for text in options.mount],
        "update": update_options.manifest(options),
        **field_options.manifest(options),
        "export_to": common.split_names(options.export_to),
    }


def _port(text: str, mode: str) -> dict[str, Any]:
    ports = r"\d+(?:-\d+)?"
    match = re.fullmatch(rf"(?:(?:(.+):)?({ports}):)?({ports})(?:/(\w+))?", text)
    if match is None:
        raise InvalidInput(f"expected {_PORT_FORM}, got {text!r}", path="--publish")
    keys = ("address", "published", "target", "protocol")
    return {**dict(zip(keys, match.groups(), strict=True)), "mode": mode}


def _reference(text: str, option: str) -> dict[str, Any]:
    """Parses a reference to a secret or config. The manifest parser validates its keys."""
    name, *settings = text.split(",")
    return {"name": name, **_settings(settings, option)}


def _settings(texts: Sequence[str], option: str) -> dict[str, Any]:
    words = {"true": True, "false": False}
    found = common.parse_pairs(texts, option)
    return {key: words.get(value, value) for key, value in found.items()}


def _health(options: Options) -> dict[str, Any]:
    """Returns the health check. The cluster rejects more than one kind, as it does for a
    manifest.
    """
    http = {
        "path": options.health_http,
        "port": options.health_port,
        "headers": common.parse_pairs(options.health_header, "--health-header"),
        "status": options.health_status,
    }
    return {
        "http": http if options.health_http else None,
        "tcp": {"port": options.health_port or "0"} if options.health_tcp else None,
        "exec": {"command": common.split_command(options.health_command, "--health-command")},
        "interval": options.health_interval,
        "timeout": options.health_timeout,
        "retries": options.health_retries,
        "start_period": options.health_start_period,
        "success_threshold": options.health_threshold,
    }


def _drop_empty(value: Any) -> Any:
    """Recursively removes empty values, so that the manifest has only the options that were
    given.
    """
    if not isinstance(value, dict):
        return value
    kept = {key: _drop_empty(item) for key, item in value.items()}
    return {key: item for key, item in kept.items() if item not in (None, [], {})}
