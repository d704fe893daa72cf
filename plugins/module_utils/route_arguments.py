# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Options of warren_route that are fields of a route. Made by `tools/generate`."""

from __future__ import annotations

from typing import Any

ROUTE_ARGUMENTS: dict[str, dict[str, Any]] = {
    "host": {"type": "str"},
    "path": {"type": "str"},
    "strip_path": {"type": "bool"},
    "port": {"type": "str"},
    "tls": {"type": "str", "choices": ["auto", "off", "passthrough"]},
    "tls_secret": {"type": "str", "no_log": False},
    "protocol": {"type": "str", "choices": ["http", "h2", "https"]},
    "allow": {"type": "list", "elements": "str"},
    "users_secret": {"type": "str", "no_log": False},
    "rate_limit": {"type": "dict"},
    "affinity": {"type": "str", "choices": ["none", "cookie"]},
    "max_requests": {"type": "int"},
    "idle_timeout": {"type": "str"},
    "request_headers": {"type": "dict"},
    "response_headers": {"type": "dict"},
    "maintenance": {"type": "bool"},
    "default_certificate": {"type": "bool"},
    "client_ca_secret": {"type": "str", "no_log": False},
    "forward_auth": {"type": "dict"},
    "allow_preflight": {"type": "bool"},
    "task_ca_secret": {"type": "str", "no_log": False},
    "task_server_name": {"type": "str"},
    "proxy_protocol": {"type": "str", "choices": ["none", "v1", "v2"]},
    "max_body_size": {"type": "str"},
    "compression": {"type": "bool"},
    "hsts": {"type": "dict"},
    "error_pages": {"type": "dict"},
    "service": {"type": "str"},
    "redirect": {"type": "str"},
    "labels": {"type": "dict"},
}
