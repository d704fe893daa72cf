# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Calls the parts of Cloudflare's API (version 4) that a tunnel needs.

Each write is a single request that Cloudflare applies completely or not at all.
"""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from http.client import HTTPException
from itertools import count
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode

from ansible.module_utils.urls import open_url
from ansible_collections.warren.core.plugins.module_utils.cloudflare.cloudflare_plans import (
    Record,
    RecordChanges,
    Rule,
)

_CUSTOM_RULES = "rulesets/phases/http_request_firewall_custom/entrypoint"
_RECORDS_PER_PAGE = 1000
_TIMEOUT_SECONDS = 30


class CloudflareError(Exception):
    """A request failed. `status` is the HTTP status, or 0 if there was no usable response."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class Zone:
    """The DNS records and WAF custom rules of one zone."""

    def __init__(self, url: str, token: str, name: str) -> None:
        self.name = name
        self._url = url.rstrip("/")
        self._token = token
        found = self._call("find the zone", "GET", f"zones?{urlencode({'name': name})}")["result"]
        if not found:
            raise CloudflareError(f"Cloudflare has no zone {name} that this API token can read")
        # A domain that moves between accounts is listed once for each of them.
        active = next((zone for zone in found if zone["status"] == "active"), found[0])
        self._path = f"zones/{active['id']}"

    def records(self) -> list[Record]:
        records: list[Record] = []
        for page in count(1):
            path = f"{self._path}/dns_records?page={page}&per_page={_RECORDS_PER_PAGE}"
            response = self._call("read the DNS records of", "GET", path)
            records += response["result"]
            if page >= response["result_info"]["total_pages"]:
                break
        return records

    def change_records(self, changes: RecordChanges) -> None:
        body = {"deletes": [{"id": each["id"]} for each in changes.removed], "posts": changes.added}
        self._call("change the DNS records of", "POST", f"{self._path}/dns_records/batch", body)

    def rules(self) -> list[Rule]:
        try:
            response = self._call("read the WAF rules of", "GET", f"{self._path}/{_CUSTOM_RULES}")
        except CloudflareError as error:
            if error.status == HTTPStatus.NOT_FOUND:  # The zone has never had a custom rule.
                return []
            raise
        return list(response["result"].get("rules") or [])

    def replace_rules(self, rules: Sequence[Rule]) -> None:
        path = f"{self._path}/{_CUSTOM_RULES}"
        self._call("change the WAF rules of", "PUT", path, {"rules": rules})

    def _call(self, action: str, method: str, path: str, body: object = None) -> Mapping[str, Any]:
        failure = f"cannot {action} {self.name}"
        headers = {"Authorization": f"Bearer {self._token}", "Content-Type": "application/json"}
        try:
            with open_url(
                f"{self._url}/{path}",
                method=method,
                data=None if body is None else json.dumps(body),
                headers=headers,
                timeout=_TIMEOUT_SECONDS,
                follow_redirects="none",  # A redirect would pass the token on.
                use_netrc=False,
            ) as response:
                content = _parse(response.read())
        except HTTPError as error:
            with error:
                reason = _reason(_parse(error.read())) or error.reason
            message = f"{failure}: Cloudflare responded with {error.code}: {reason}"
            raise CloudflareError(message, error.code) from error
        except (OSError, HTTPException, ValueError) as error:
            reason = getattr(error, "reason", error)
            raise CloudflareError(f"{failure}: {self._url}: {reason}") from error
        if not content.get("success"):
            reason = _reason(content) or f"{self._url} did not respond like Cloudflare's API"
            raise CloudflareError(f"{failure}: {reason}")
        return content


def _parse(data: bytes) -> Mapping[str, Any]:
    """Returns the response's JSON object. It is empty for other content, such as a proxy's page."""
    try:
        content = json.loads(data)
    except ValueError:
        return {}
    return content if isinstance(content, dict) else {}


def _reason(content: Mapping[str, Any]) -> str:
    return "; ".join(" ".join(each["message"].split()) for each in content.get("errors") or [])
