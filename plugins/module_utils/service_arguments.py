# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of warren_service that are fields of a service. Made by `tools/generate`."""

from __future__ import annotations

from typing import Any

SERVICE_ARGUMENTS: dict[str, dict[str, Any]] = {
    "image": {"type": "str"},
    "command": {"type": "raw"},
    "args": {"type": "raw"},
    "env": {"type": "dict"},
    "user": {"type": "str"},
    "working_dir": {"type": "str"},
    "resources": {"type": "dict"},
    "restart": {"type": "dict"},
    "placement": {"type": "dict"},
    "pull": {"type": "str", "choices": ["missing", "always", "never"]},
    "stop_signal": {"type": "str"},
    "stop_grace_period": {"type": "str"},
    "drain_delay": {"type": "str"},
    "health": {"type": "dict"},
    "secrets": {"type": "list", "elements": "dict", "no_log": False},
    "configs": {"type": "list", "elements": "dict"},
    "registry_secret": {"type": "str", "no_log": False},
    "mounts": {"type": "list", "elements": "dict"},
    "shm_size": {"type": "str"},
    "oom_score_adj": {"type": "int"},
    "init": {"type": "bool"},
    "hostname": {"type": "str"},
    "extra_hosts": {"type": "dict"},
    "security": {"type": "dict"},
    "architectures": {"type": "list", "elements": "str"},
    "stack": {"type": "str"},
    "hostname_aliases": {"type": "list", "elements": "str"},
    "mode": {"type": "str", "choices": ["replicated", "global", "job"]},
    "replicas": {"type": "int"},
    "ports": {"type": "list", "elements": "dict"},
    "affinity": {"type": "str", "choices": ["none", "source"]},
    "labels": {"type": "dict"},
    "update": {"type": "dict"},
    "resolve": {"type": "bool"},
    "allow_from": {"type": "list", "elements": "str"},
    "priority": {"type": "str", "choices": ["low", "normal", "high"]},
    "preempts": {"type": "bool"},
    "job": {"type": "dict"},
    "routes": {"type": "list", "elements": "dict"},
    "aliases": {"type": "list", "elements": "str"},
    "open_ports": {"type": "bool"},
}
