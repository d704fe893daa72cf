"""The schema of every key that Compose accepts."""

import re
from collections.abc import Callable, Mapping
from typing import Any

from warren.compose import quantities
from warren.compose.project import TRIGGERS
from warren.compose.reading.commands import split_command
from warren.compose.reading.merge import pairs
from warren.compose.reading.scalars import as_text, is_true, parse_scalar
from warren.compose.reading.schemas import Schema

_NAMES = re.compile(r"[a-zA-Z0-9._-]+")
_PULL_POLICIES = re.compile(
    "always|never|build|if_not_present|missing|refresh|daily|weekly|every_([0-9]+[wdhms])+"
)


def _integer(value: Any) -> int:
    try:
        return int(value)
    except ValueError:
        raise ValueError(f"`{value}` is not an integer") from None


def _float(value: Any) -> float:
    try:
        return quantities.short_float(float(value))
    except (ValueError, OverflowError):
        raise ValueError(f"`{value}` is not a number") from None


def _bytes(value: Any) -> str:
    found = quantities.size(value)
    return str(found) if found else ""


def _duration(value: Any) -> str:
    found = quantities.duration(value)
    return "" if found == "0s" else found


def _texts(value: Any) -> list[str]:
    return [as_text(each) for each in (value if isinstance(value, list) else [value])]


def _labels(value: Any) -> dict[str, str]:
    return {key: "" if each is None else as_text(each) for key, each in pairs(value).items()}


def _variables(value: Any) -> dict[str, str | None]:
    found = {key: None if each is None else as_text(each) for key, each in pairs(value).items()}
    for name in found:
        if name != name.rstrip():
            raise ValueError(f"`{name}` ends with a space")
    return found


def _command(value: Any) -> list[str] | None:
    return split_command(value) if isinstance(value, str) else value


def _test(value: Any) -> list[str]:
    return ["CMD-SHELL", value] if isinstance(value, str) else value


def _mode(value: Any) -> str:
    try:
        return f"0{int(value, 8) if isinstance(value, str) else int(value):o}"
    except ValueError:
        raise ValueError(f'`{value}` is not a file mode: use a value such as "0440"') from None


def _mask(value: Any) -> int | None:
    """Parses a umask. A string is read like a YAML number, so `077` is octal."""
    number = parse_scalar(value) if isinstance(value, str) else value
    if number is not None and not isinstance(number, int):
        raise ValueError(f"`{value}` is not a umask: use a value such as 0027")
    return number


def _pull_policy(value: str) -> str:
    if not _PULL_POLICIES.fullmatch(value):
        raise ValueError(
            f"`{value}` is not one of always, missing, never, daily, weekly, every_12h"
        )
    return value


def _score(value: Any) -> int:
    if not -1000 <= (number := _integer(value)) <= 1000:
        raise ValueError(f"{number} is not between -1000 and 1000")
    return number


def _count(value: Any) -> int:
    return -1 if str(value).lower() == "all" else _integer(value)


def _hosts(value: Any) -> list[str]:
    """Returns a sorted `name=address` entry for each address."""
    found = []
    for name, addresses in _host_entries(value):
        if not name or set(name) & set(":="):
            raise ValueError(f"`{name}` is not a valid hostname")
        found += [f"{name}={address.removeprefix('[').removesuffix(']')}" for address in addresses]
    return sorted(found)


def _host_entries(value: Any) -> list[tuple[str, list[str]]]:
    if isinstance(value, dict):
        return [(name, _texts(each or "")) for name, each in value.items()]
    found = []
    for each in value:
        separator = "=" if "=" in each else ":"
        name, separated, addresses = each.partition(separator)
        if not separated:
            raise ValueError(f"`{each}` has no address: use NAME=ADDRESS")
        found.append((name, addresses.split(",")))
    return found


def _ulimit(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _integer(value[key]) for key in ("soft", "hard") if value.get(key)}
    return _integer(value)


def _scalar(
    normalizer: Callable[[Any], Any] | None, *kinds: str, keep_empty: bool = False
) -> Schema:
    return Schema(kinds=kinds, normalizer=normalizer, keep_empty=keep_empty)


_TEXT = _scalar(None, "a string")
_ANY_TEXT = _scalar(as_text, "a string", "a number")
_LABEL = _scalar(None, "a string", "a number", "true or false", "null")
_ENTRY = _scalar(as_text, "a string", "a number", "null")
_FLAG = _scalar(is_true, "true or false", "a string")
_EXPLICIT_FLAG = _scalar(is_true, "true or false", "a string", keep_empty=True)
_UNLESS_TRUE = _scalar(
    lambda value: None if is_true(value) else False, "true or false", "a string", keep_empty=True
)
_INTEGER = _scalar(_integer, "an integer", "a string")
_EXPLICIT_INTEGER = _scalar(_integer, "an integer", "a string", keep_empty=True)
_NUMBER = _scalar(_float, "a number", "a string")
_SIZE = _scalar(_bytes, "a number", "a string")
_DURATION = _scalar(_duration, "a string")
_EXPLICIT_DURATION = _scalar(quantities.duration, "a string", keep_empty=True)
_LIST = Schema(items=_TEXT)
_TEXT_OR_LIST = Schema(kinds=("a string",), items=_TEXT, normalizer=_texts)
_LABELS = Schema(values=_LABEL, items=_TEXT, normalizer=_labels)
_VARIABLES = Schema(values=_LABEL, items=_TEXT, normalizer=_variables)
_OPTIONS = Schema(values=_ENTRY, normalizer=_labels)
_COMMAND = Schema(kinds=("null", "a string"), items=_TEXT, normalizer=_command, keep_empty=True)
_HOSTS = Schema(values=_TEXT_OR_LIST, items=_TEXT, normalizer=_hosts)
_OPAQUE = Schema(opaque=True)


def _keys(required: tuple[str, ...] = (), /, **keys: Schema) -> Schema:
    """Returns the schema of a mapping that stays in the output even if it is empty."""
    return Schema(keys=keys, required=required, keep_empty=True)


def _or_text(schema: Schema, *kinds: str) -> Schema:
    """Returns the schema with a string accepted as its short syntax."""
    return Schema(
        keys=schema.keys, required=schema.required, keep_empty=True, kinds=kinds or ("a string",)
    )


def _named(schema: Schema) -> Schema:
    return Schema(values=schema, names=_NAMES)


_FILES = Schema(
    items=_or_text(
        _keys(
            source=_TEXT,
            target=_TEXT,
            uid=_TEXT,
            gid=_TEXT,
            mode=_scalar(_mode, "a number", "a string"),
        )
    )
)
_ULIMITS = _named(
    Schema(
        kinds=("an integer", "a string"),
        keys={"soft": _INTEGER, "hard": _INTEGER},
        required=("soft", "hard"),
        normalizer=_ulimit,
    )
)
_DEVICE: Mapping[str, Schema] = {
    "capabilities": _LIST,
    "driver": _TEXT,
    "count": _scalar(_count, "a string", "an integer"),
    "device_ids": _LIST,
    "options": _LABELS,
}
_RATES = Schema(items=_keys(path=_TEXT, rate=_SIZE))
_HOOKS = Schema(
    items=_keys(
        ("command",),
        command=_COMMAND,
        user=_TEXT,
        privileged=_FLAG,
        working_dir=_TEXT,
        environment=_VARIABLES,
    )
)
_BUILD = _or_text(
    _keys(
        context=_TEXT,
        dockerfile=_TEXT,
        dockerfile_inline=_TEXT,
        entitlements=_LIST,
        args=_VARIABLES,
        ssh=_LABELS,
        labels=_LABELS,
        cache_from=_LIST,
        cache_to=_LIST,
        no_cache=_FLAG,
        no_cache_filter=_TEXT_OR_LIST,
        additional_contexts=_LABELS,
        network=_TEXT,
        provenance=_scalar(as_text, "a string", "true or false"),
        sbom=_scalar(as_text, "a string", "true or false"),
        pull=_FLAG,
        target=_TEXT,
        shm_size=_SIZE,
        extra_hosts=_HOSTS,
        isolation=_TEXT,
        privileged=_FLAG,
        secrets=_FILES,
        tags=_LIST,
        ulimits=_ULIMITS,
        platforms=_LIST,
    )
)
_ROLLOUT = _keys(
    parallelism=_EXPLICIT_INTEGER,
    delay=_DURATION,
    failure_action=_TEXT,
    monitor=_DURATION,
    max_failure_ratio=_NUMBER,
    order=Schema(kinds=("a string",), choices=("start-first", "stop-first")),
)
_RESOURCES: Mapping[str, Schema] = {
    "cpus": _NUMBER,
    "memory": _scalar(_bytes, "a string"),
    "pids": _INTEGER,
}
_DEPLOY = Schema(
    kinds=("null",),
    keep_empty=True,
    defaults=(("resources", {}), ("placement", {})),
    keys={
        "mode": _TEXT,
        "endpoint_mode": _TEXT,
        "replicas": _EXPLICIT_INTEGER,
        "labels": _LABELS,
        "rollback_config": _ROLLOUT,
        "update_config": _ROLLOUT,
        "resources": _keys(
            limits=_keys(**_RESOURCES),
            reservations=_keys(
                **_RESOURCES,
                generic_resources=Schema(
                    items=_keys(discrete_resource_spec=_keys(kind=_TEXT, value=_INTEGER))
                ),
                devices=Schema(items=_keys(("capabilities",), **_DEVICE)),
            ),
        ),
        "restart_policy": _keys(
            condition=_TEXT,
            delay=_EXPLICIT_DURATION,
            max_attempts=_EXPLICIT_INTEGER,
            window=_EXPLICIT_DURATION,
        ),
        "placement": _keys(
            constraints=_LIST,
            preferences=Schema(items=_keys(spread=_TEXT)),
            max_replicas_per_node=_INTEGER,
        ),
    },
)
_VOLUMES = Schema(
    items=_or_text(
        _keys(
            ("type",),
            type=Schema(
                kinds=("a string",),
                choices=("bind", "volume", "tmpfs", "cluster", "npipe", "image"),
            ),
            source=_TEXT,
            target=_TEXT,
            read_only=_FLAG,
            consistency=_TEXT,
            bind=_keys(
                propagation=_TEXT,
                create_host_path=_UNLESS_TRUE,
                recursive=Schema(
                    kinds=("a string",), choices=("enabled", "disabled", "writable", "readonly")
                ),
                selinux=Schema(kinds=("a string",), choices=("z", "Z")),
            ),
            volume=_keys(labels=_LABELS, nocopy=_FLAG, subpath=_TEXT),
            tmpfs=_keys(
                size=_scalar(_bytes, "an integer", "a string"),
                mode=_scalar(_integer, "a number", "a string"),
            ),
            image=_keys(subpath=_TEXT),
        )
    )
)
_PORTS = Schema(
    items=_or_text(
        _keys(
            name=_TEXT,
            mode=_TEXT,
            host_ip=_TEXT,
            target=_INTEGER,
            published=_ANY_TEXT,
            protocol=_TEXT,
            app_protocol=_TEXT,
        ),
        "a string",
        "a number",
    )
)
_ATTACHED_NETWORKS = Schema(
    items=_TEXT,
    values=Schema(
        kinds=("null",),
        keep_empty=True,
        keys={
            "aliases": _LIST,
            "driver_opts": _OPTIONS,
            "gw_priority": _INTEGER,
            "interface_name": _TEXT,
            "ipv4_address": _TEXT,
            "ipv6_address": _TEXT,
            "link_local_ips": _LIST,
            "mac_address": _TEXT,
            "priority": _INTEGER,
            "use_service_name_alias": _EXPLICIT_FLAG,
        },
    ),
)
_DEPENDENCIES = Schema(
    items=_TEXT,
    values=_keys(
        ("condition",),
        condition=Schema(
            kinds=("a string",),
            choices=("service_started", "service_healthy", "service_completed_successfully"),
        ),
        restart=_FLAG,
        required=_scalar(is_true, "true or false", keep_empty=True),
    ),
)
_COMMANDS = (("command", None), ("entrypoint", None))
_PROVIDED = Schema(
    values=Schema(kinds=_LABEL.kinds, items=_LABEL),
    normalizer=lambda value: {key: _texts(each) for key, each in value.items()},
)
CONTAINER: Mapping[str, Schema] = {
    "annotations": _LABELS,
    "blkio_config": _keys(
        device_read_bps=_RATES,
        device_read_iops=_RATES,
        device_write_bps=_RATES,
        device_write_iops=_RATES,
        weight=_INTEGER,
        weight_device=Schema(items=_keys(path=_TEXT, weight=_INTEGER)),
    ),
    "cap_add": _LIST,
    "cap_drop": _LIST,
    "cgroup": Schema(kinds=("a string",), choices=("host", "private")),
    "cgroup_parent": _TEXT,
    "command": _COMMAND,
    "configs": _FILES,
    "cpu_count": _INTEGER,
    "cpu_percent": _NUMBER,
    "cpu_period": _scalar(_integer, "a number", "a string"),
    "cpu_quota": _scalar(_integer, "a number", "a string"),
    "cpu_rt_period": _scalar(_integer, "a number", "a string"),
    "cpu_rt_runtime": _scalar(_integer, "a number", "a string"),
    "cpu_shares": _scalar(_integer, "a number", "a string"),
    "cpus": _NUMBER,
    "cpuset": _TEXT,
    "credential_spec": _keys(config=_TEXT, file=_TEXT, registry=_TEXT),
    "device_cgroup_rules": _LIST,
    "devices": Schema(
        items=_or_text(_keys(("source",), source=_TEXT, target=_TEXT, permissions=_TEXT))
    ),
    "dns": Schema(
        kinds=("a string",), items=_TEXT, normalizer=lambda value: [*filter(None, _texts(value))]
    ),
    "dns_opt": _LIST,
    "dns_search": _TEXT_OR_LIST,
    "domainname": _TEXT,
    "entrypoint": _COMMAND,
    "env_file": Schema(
        kinds=("a string",),
        items=_or_text(_keys(("path",), path=_TEXT, format=_TEXT, required=_UNLESS_TRUE)),
    ),
    "environment": _VARIABLES,
    "extra_hosts": _HOSTS,
    "gpus": Schema(kinds=("a string",), choices=("all",), items=_keys(**_DEVICE)),
    "group_add": Schema(items=_ANY_TEXT),
    "hostname": _TEXT,
    "image": _TEXT,
    "init": _EXPLICIT_FLAG,
    "ipc": _TEXT,
    "isolation": _TEXT,
    "label_file": _TEXT_OR_LIST,
    "labels": _LABELS,
    "logging": _keys(driver=_TEXT, options=_OPTIONS),
    "mac_address": _TEXT,
    "mem_limit": _SIZE,
    "mem_reservation": _SIZE,
    "mem_swappiness": _SIZE,
    "memswap_limit": _SIZE,
    "models": Schema(
        items=_TEXT,
        values=Schema(
            kinds=("null",), keep_empty=True, keys={"endpoint_var": _TEXT, "model_var": _TEXT}
        ),
    ),
    "network_mode": _TEXT,
    "networks": _ATTACHED_NETWORKS,
    "oom_kill_disable": _FLAG,
    "oom_score_adj": _scalar(_score, "an integer", "a string"),
    "pid": _scalar(None, "a string", "null"),
    "pids_limit": _scalar(_integer, "a number", "a string"),
    "platform": _TEXT,
    "privileged": _FLAG,
    "pull_policy": _scalar(_pull_policy, "a string"),
    "pull_refresh_after": _TEXT,
    "read_only": _FLAG,
    "runtime": _TEXT,
    "secrets": _FILES,
    "security_opt": _LIST,
    "shm_size": _SIZE,
    "stop_grace_period": _EXPLICIT_DURATION,
    "stop_signal": _TEXT,
    "storage_opt": Schema(values=_LABEL, normalizer=_labels),
    "sysctls": _LABELS,
    "tmpfs": _TEXT_OR_LIST,
    "ulimits": _ULIMITS,
    "umask": _scalar(_mask, "an integer", "a string", "null", keep_empty=True),
    "use_api_socket": _scalar(is_true, "true or false"),
    "user": _TEXT,
    "userns_mode": _TEXT,
    "uts": _TEXT,
    "volumes": _VOLUMES,
    "volumes_from": _LIST,
    "working_dir": _TEXT,
}
SERVICE = Schema(
    defaults=_COMMANDS,
    keys={
        **CONTAINER,
        "attach": _EXPLICIT_FLAG,
        "build": _BUILD,
        "container_name": _TEXT,
        "depends_on": _DEPENDENCIES,
        "deploy": _DEPLOY,
        "develop": _OPAQUE,
        "x-warren": _OPAQUE,  # Compose drops this key, but the converter needs it.
        TRIGGERS: _OPAQUE,
        "expose": Schema(items=_ANY_TEXT),
        "extends": _or_text(_keys(("service",), service=_TEXT, file=_TEXT)),
        "external_links": _LIST,
        "healthcheck": _keys(
            disable=_FLAG,
            interval=_EXPLICIT_DURATION,
            retries=_scalar(_integer, "a number", "a string", keep_empty=True),
            start_interval=_EXPLICIT_DURATION,
            start_period=_EXPLICIT_DURATION,
            test=Schema(kinds=("a string",), items=_TEXT, normalizer=_test),
            timeout=_EXPLICIT_DURATION,
        ),
        "links": _LIST,
        "ports": _PORTS,
        "post_start": _HOOKS,
        "pre_start": Schema(
            items=Schema(
                keys={**CONTAINER, "per_replica": _FLAG}, keep_empty=True, defaults=_COMMANDS
            )
        ),
        "pre_stop": _HOOKS,
        "profiles": _LIST,
        "provider": _keys(("type",), type=_TEXT, options=_PROVIDED),
        "restart": _TEXT,
        "scale": _EXPLICIT_INTEGER,
        "stdin_open": _FLAG,
        "tty": _FLAG,
    },
)
_SCHEDULE = _keys(("cron",), cron=_TEXT, timezone=_TEXT, concurrency=_TEXT, missed_fires=_TEXT)
_JOB = _keys(
    ("triggers",),
    **CONTAINER,
    **{
        key: (SERVICE.keys or {})[key]
        for key in ("build", "depends_on", "expose", "healthcheck", "ports", "profiles")
    },
    **{"x-warren": _OPAQUE},
    stdin_open=_FLAG,
    tty=_FLAG,
    triggers=_keys(manual=_EXPLICIT_FLAG, schedule=Schema(items=_or_text(_SCHEDULE))),
)
_EXTERNAL = Schema(kinds=("true or false", "a string"), keys={"name": _TEXT}, normalizer=is_true)
_FILE: Mapping[str, Schema] = {
    "name": _TEXT,
    "file": _TEXT,
    "environment": _TEXT,
    "external": _EXTERNAL,
    "labels": _LABELS,
    "template_driver": _TEXT,
}
INCLUDED = _or_text(_keys(path=_TEXT_OR_LIST, env_file=_TEXT_OR_LIST, project_directory=_TEXT))
PROJECT = Schema(
    keys={
        "x-warren": _OPAQUE,
        "configs": _named(_keys(**_FILE, content=_TEXT)),
        "include": Schema(items=INCLUDED),
        "jobs": _named(_JOB),
        "models": _OPAQUE,
        "name": _TEXT,
        "networks": _named(
            Schema(
                kinds=("null",),
                keep_empty=True,
                defaults=(("ipam", {}),),
                keys={
                    "name": _TEXT,
                    "driver": _TEXT,
                    "driver_opts": _OPTIONS,
                    "ipam": _keys(
                        driver=_TEXT,
                        config=Schema(
                            items=_keys(
                                subnet=_TEXT,
                                ip_range=_TEXT,
                                gateway=_TEXT,
                                aux_addresses=Schema(values=_TEXT),
                            )
                        ),
                        options=Schema(values=_TEXT),
                    ),
                    "external": _EXTERNAL,
                    "internal": _FLAG,
                    "enable_ipv4": _EXPLICIT_FLAG,
                    "enable_ipv6": _EXPLICIT_FLAG,
                    "attachable": _FLAG,
                    "labels": _LABELS,
                },
            )
        ),
        "secrets": _named(_keys(**_FILE, driver=_TEXT, driver_opts=_OPTIONS)),
        "services": _named(SERVICE),
        "version": _TEXT,
        "volumes": _named(
            Schema(
                kinds=("null",),
                keep_empty=True,
                keys={
                    "name": _TEXT,
                    "driver": _TEXT,
                    "driver_opts": _OPTIONS,
                    "external": _EXTERNAL,
                    "labels": _LABELS,
                    "x-warren": _OPAQUE,
                },
            )
        ),
    }
)
