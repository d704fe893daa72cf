# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Validates a Cloudflare tunnel's credentials and ingress rules, and generates its configuration.

The checks are stricter than cloudflared's own, which accepts misspelled keys and rules that can
never match. Either mistake can silently remove an access restriction.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from typing import Any
from urllib.parse import urlsplit
from uuid import UUID

from ansible.errors import AnsibleFilterError
from ansible.module_utils.parsing.convert_bool import boolean
from ansible_collections.warren.core.plugins.module_utils.cloudflare.cloudflare_plans import (
    dns_name,
)

DOCUMENTATION = r"""
name: cloudflared_tunnel
short_description: Generate the configuration of a Cloudflare tunnel
version_added: 0.3.0
author:
  - The Warren authors
description:
  - Validates the variables of the C(cloudflared) role. If one is invalid, the filter fails and
    names it.
options:
  _input:
    description: The ingress rules, in the format of cloudflared's configuration file.
    type: list
    elements: dict
    required: true
  credentials:
    description: The contents of the tunnel's credentials file, as JSON text or as a mapping.
    type: raw
    required: true
  origin_request:
    description: The C(originRequest) settings for all rules.
    type: dict
  host_network:
    description: Whether cloudflared uses the node's network, so that C(localhost) is the node.
    type: bool
    default: false
"""

EXAMPLES = r"""
- name: Show the tunnel's configuration
  ansible.builtin.debug:
    msg: "{{ (rules | warren.core.cloudflared_tunnel(credentials)).config }}"
"""

RETURN = r"""
_value:
  description:
    The tunnel's C(id), the C(hostnames) of its rules, and the text of its C(config) and
    C(credentials) files.
  type: dict
"""

INGRESS = "warren_cloudflared_ingress"
CREDENTIALS = "warren_cloudflared_credentials"
ORIGIN_REQUEST = "warren_cloudflared_origin_request"

RULE_KEYS = ("hostname", "path", "service", "originRequest")
DURATIONS = ("connectTimeout", "tlsTimeout", "tcpKeepAlive", "keepAliveTimeout")
SWITCHES = (
    *("noHappyEyeballs", "matchSNItoHost", "noTLSVerify"),
    *("disableChunkedEncoding", "bastionMode", "http2Origin"),
)
NUMBERS = ("keepAliveConnections", "proxyPort")
TEXTS = ("httpHostHeader", "originServerName", "caPool", "proxyAddress", "proxyType")
ORIGIN_KEYS = (*DURATIONS, *SWITCHES, *NUMBERS, *TEXTS, "ipRules", "access")
ACCESS_KEYS = ("required", "teamName", "audTag", "environment")
SCHEMES = ("http", "https", "ws", "wss", "tcp", "ssh", "rdp", "smb")

BUILT_IN_SERVICE = re.compile(
    r"http_status:[1-9]\d\d|hello_world|bastion|socks-proxy|unix(\+tls)?:/.+"
)
DURATION = re.compile(r"(\d+(\.\d+)?(ms|s|m|h))+")
PYTHON_ONLY_SYNTAX = re.compile(r"(?<!\\)(\(\?<?[=!]|\\[1-9Z])")
GO_ONLY_SYNTAX = re.compile(r"\\[pPzQ]|\(\?<|\(\?[imsU-]+\)|\[:")


def cloudflared_tunnel(
    ingress: Sequence[Any],
    credentials: Any,
    origin_request: Mapping[str, Any] | None = None,
    *,
    host_network: bool = False,
) -> dict[str, Any]:
    secret = _credentials(credentials)
    defaults = _origin_request(origin_request or {}, ORIGIN_REQUEST)
    rules = [
        _rule(rule, f"{INGRESS}[{index}]", host_network=host_network)
        for index, rule in enumerate(ingress)
    ]
    _check_order(rules)
    if access := defaults.pop("access", None):
        # cloudflared enforces `access` only where a rule has it, although it accepts it globally.
        for rule in rules:
            rule["originRequest"] = {"access": access, **rule.get("originRequest", {})}
    config = {"tunnel": secret["TunnelID"], "originRequest": defaults, "ingress": rules}
    return {
        "id": secret["TunnelID"],
        "hostnames": sorted({rule["hostname"] for rule in rules if "hostname" in rule}),
        "config": json.dumps(config, indent=2, ensure_ascii=False) + "\n",
        "credentials": json.dumps(secret, sort_keys=True),
    }


def _credentials(given: Any) -> dict[str, str]:
    """Returns the credentials in a stable form. No error includes any part of them."""
    origin = "use the contents of the JSON file that `cloudflared tunnel create` writes"
    if isinstance(given, str):
        given = given.lstrip("\ufeff").strip()
    if not given:
        raise AnsibleFilterError(f"{CREDENTIALS}: is required: {origin}")
    if isinstance(given, str) and given.startswith("eyJ"):
        raise AnsibleFilterError(
            f"{CREDENTIALS}: is a tunnel token, with which the rules in Cloudflare's dashboard "
            f"can replace these rules: {origin}"
        )
    try:
        found = json.loads(given) if isinstance(given, str) else given
        secret = {key: str(found[key]) for key in ("AccountTag", "TunnelSecret")}
        secret["TunnelID"] = str(UUID(str(found["TunnelID"])))
    except (ValueError, KeyError, TypeError):
        problem = "must be JSON with AccountTag, TunnelSecret and a TunnelID"
    else:
        return secret | ({"Endpoint": str(found["Endpoint"])} if found.get("Endpoint") else {})
    raise AnsibleFilterError(f"{CREDENTIALS}: {problem}: {origin}")


def _rule(given: Any, path: str, *, host_network: bool) -> dict[str, Any]:
    keys = _keys(given, RULE_KEYS, path)
    rule: dict[str, Any] = {}
    if keys.get("hostname", "") not in ("", "*"):
        try:
            rule["hostname"] = dns_name(str(keys["hostname"]))
        except ValueError as error:
            raise AnsibleFilterError(f"{path}.hostname: {error}") from None
    if keys.get("path"):
        rule["path"] = _path_pattern(str(keys["path"]), f"{path}.path")
    service = str(keys.get("service", "")).strip()
    rule["service"] = _service(service, f"{path}.service", host_network=host_network)
    if keys.get("originRequest"):
        rule["originRequest"] = _origin_request(keys["originRequest"], f"{path}.originRequest")
    return rule


def _path_pattern(pattern: str, path: str) -> str:
    problem = "lookarounds and backreferences are not supported"
    if not PYTHON_ONLY_SYNTAX.search(pattern):
        if GO_ONLY_SYNTAX.search(pattern):
            return pattern  # Python cannot check it. If it is invalid, the rollout fails.
        try:
            re.compile(pattern)
        except re.error as error:
            problem = error.msg
        else:
            return pattern
    raise AnsibleFilterError(f"{path}: {pattern!r} is not a Go regular expression: {problem}")


def _service(service: str, path: str, *, host_network: bool) -> str:
    if BUILT_IN_SERVICE.fullmatch(service):
        return service
    try:
        url = urlsplit(service)
        is_valid = url.scheme in SCHEMES and bool(url.hostname) and url.port != 0
    except ValueError:
        is_valid = False
    if not is_valid or "@" in service or " " in service:
        shown = re.sub("[^/]*@", "…@", service)
        raise AnsibleFilterError(
            f"{path}: {shown!r} must be an address such as http://web:8080, or http_status:404"
        )
    if url.path.strip("/") or url.query or url.fragment:
        raise AnsibleFilterError(
            f"{path}: {service!r} must not have a path, because cloudflared forwards the "
            "request's path unchanged"
        )
    if url.hostname in ("localhost", "127.0.0.1", "::1") and not host_network:
        raise AnsibleFilterError(
            f"{path}: {url.hostname} is the tunnel's own container: use the name of a service, "
            "as in http://web:8080"
        )
    return f"{url.scheme}://{url.netloc}"


def _check_order(rules: Sequence[Mapping[str, Any]]) -> None:
    """Requires that every request matches a rule, and that every rule can match a request."""
    if not rules or rules[-1].keys() & {"hostname", "path"}:
        raise AnsibleFilterError(
            f"{INGRESS}: the last rule must match all requests: add "
            "{service: 'http_status:404'} at the end"
        )
    first: dict[tuple[str, str], int] = {}
    for index, rule in enumerate(rules):
        hostname, pattern = rule.get("hostname", ""), rule.get("path", "")
        labels = hostname.split(".")
        wider = ("", hostname, *(".".join(("*", *labels[n:])) for n in range(1, len(labels))))
        earlier = [first[h, p] for h in wider for p in ("", pattern) if (h, p) in first]
        if earlier:
            raise AnsibleFilterError(
                f"{INGRESS}[{index}]: is never used, because {INGRESS}[{min(earlier)}] matches "
                "its requests first: put the more specific rule first"
            )
        first[hostname, pattern] = index


def _origin_request(given: Any, path: str) -> dict[str, Any]:
    settings = _keys(given, ORIGIN_KEYS, path)
    for key, value in settings.items():
        text = str(value).strip()
        if key in DURATIONS:
            settings[key] = f"{text}s" if text.isdigit() else text
            _require(DURATION.fullmatch(settings[key]), f"{path}.{key}", "a duration such as 30s")
        elif key in SWITCHES:
            settings[key] = _boolean(value, f"{path}.{key}")
        elif key in NUMBERS:
            _require(text.isdecimal(), f"{path}.{key}", "a number")
            settings[key] = int(text)
        elif key in TEXTS:
            settings[key] = text
        elif key == "access":
            settings[key] = _access(value, f"{path}.{key}")
    return settings


def _access(given: Any, path: str) -> dict[str, Any]:
    access = _keys(given, ACCESS_KEYS, path)
    _require("required" in access, f"{path}.required", "set, because its default is false")
    access["required"] = _boolean(access["required"], f"{path}.required")
    tags = access.get("audTag", [])
    access["audTag"] = [str(tag) for tag in (tags if isinstance(tags, list) else [tags])]
    for key in ("teamName", "audTag") if access["required"] else ():
        _require(access.get(key), f"{path}.{key}", "set if access is required")
    return access


def _keys(given: Any, known: Iterable[str], path: str) -> dict[str, Any]:
    """Returns the mapping with cloudflared's spelling of each key, and without null values."""
    _require(isinstance(given, Mapping), path, "a mapping")
    spellings = {key.lower(): key for key in known}
    found = {}
    for key, value in given.items():
        spelling = spellings.get(re.sub("[-_]", "", str(key)).lower())
        if spelling is None:
            valid = ", ".join(spellings.values())
            raise AnsibleFilterError(f"{path}: unknown key {key}; valid keys are {valid}")
        if value is not None:
            found[spelling] = value
    return found


def _boolean(value: Any, path: str) -> bool:
    try:
        return boolean(value)
    except TypeError:
        raise AnsibleFilterError(f"{path}: must be true or false") from None


def _require(condition: object, path: str, expected: str) -> None:
    if not condition:
        raise AnsibleFilterError(f"{path}: must be {expected}")


class FilterModule:
    def filters(self) -> dict[str, Any]:
        return {"cloudflared_tunnel": cloudflared_tunnel}
