"""Serves this manager's copy of the audit trail in pages, newest first."""

import asyncio
from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Any

from starlette.datastructures import QueryParams
from starlette.requests import Request
from starlette.responses import Response

from warren.api import methods
from warren.manager.gateway import lists
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.rest import RestHandlers
from warren.model import manifest, units
from warren.model.audit import AuditQuestion
from warren.model.errors import InvalidInput, Unavailable
from warren.store import audit_pages

_MOMENT = "a time such as 2026-06-01T12:00:00Z, or a duration before now such as 2h"
_PATTERN_MAX = 300
_TEXT, _NUMBER = {"type": "string"}, {"type": "integer"}
_TEXTS = {"type": "array", "items": _TEXT}
_PARAMETERS: Mapping[str, tuple[Mapping[str, Any], str]] = {
    "by": (_TEXT, "user who made the change; * is a wildcard"),
    "object": (_TEXT, "changed object, such as `web` or `service web`; * is a wildcard"),
    "since": (_TEXT, f"oldest entry to return: {_MOMENT}"),
    "until": (_TEXT, f"newest entry to return: {_MOMENT}"),
    "before": ({**_NUMBER, "minimum": 1}, "the `next` of the previous page"),
    "limit": ({**_NUMBER, "minimum": 1, "maximum": lists.LIMIT_MAX}, lists.PARAMETERS["limit"]),
}
QUERY_SCHEMA = [
    {"name": name, "in": "query", "schema": schema, "description": text}
    for name, (schema, text) in _PARAMETERS.items()
]
_CHANGE = {
    **dict.fromkeys(("object", "did", "image", "issuer", "sub", "issued_with"), _TEXT),
    "fields": _TEXTS,
    "revoked_credentials": _NUMBER,
}
_ENTRY = {
    **dict.fromkeys(("number", "index"), _NUMBER),
    **dict.fromkeys(("time", "by", "origin", "owner", "previous"), _TEXT),
    "changes": {"type": "array", "items": {"type": "object", "properties": _CHANGE}},
    "warnings": _TEXTS,
}
RESPONSE_SCHEMA = {
    "type": "object",
    "required": ["items", "next", "manager", "problems"],
    "properties": {
        "items": {"type": "array", "items": {"type": "object", "properties": _ENTRY}},
        "next": {
            "anyOf": [_NUMBER, {"type": "null"}],
            "description": "the `before` of the next page, even after an empty one",
        },
        "manager": {**_TEXT, "description": "the manager whose copy of the trail was read"},
        "problems": {**_TEXTS, "description": "the missing or modified entries within this page"},
    },
}


async def handle(calls: RestHandlers, request: Request) -> Response:
    """Returns a page to a caller that may call the `ReadAudit` RPC."""
    context = calls.context
    await calls.router.authorize(methods.control("ReadAudit"), await calls.callers.of(request))
    wanted, manager = _parse(request.query_params, context.now()), context.membership.name
    try:
        page = await asyncio.to_thread(audit_pages.read, context.config.audit_dir, wanted)
    except OSError as error:
        problem = f"{manager} cannot read its audit trail: {error.strerror}; try another manager"
        raise Unavailable(problem) from error
    return json_response(
        {"items": page.entries, "next": page.next, "manager": manager, "problems": page.problems}
    )


def _parse(query: QueryParams, now: datetime) -> audit_pages.PageRequest:
    for key, value in query.items():
        if key not in _PARAMETERS:
            raise manifest.unknown_key(key, tuple(sorted(_PARAMETERS)), ())
        if len(value) > _PATTERN_MAX:
            raise InvalidInput(f"must have at most {_PATTERN_MAX} characters", path=key)
    since, until = _moment(query, "since", now), _moment(query, "until", now)
    return audit_pages.PageRequest(
        question=AuditQuestion(since=since, by=query.get("by", ""), object=query.get("object", "")),
        before=lists.number(query, "before", 1, 10**10, 10**10),
        until=until,
        limit=lists.number(query, "limit", 1, lists.LIMIT_MAX, lists.LIMIT),
    )


def _moment(query: QueryParams, name: str, now: datetime) -> datetime | None:
    if not (text := query.get(name, "")):
        return None
    try:
        if "-" not in text:
            return now - units.parse_duration(text)
        moment = datetime.fromisoformat(text)
        return (moment if moment.tzinfo else moment.replace(tzinfo=UTC)).astimezone(UTC)
    except (ValueError, OverflowError) as error:
        raise InvalidInput(f"must be {_MOMENT}", path=name) from error
