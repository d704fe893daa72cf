"""Converts a manifest in YAML to the JSON that PUT accepts, and that has the same meaning.

A client cannot do that with a YAML parser of its own, because the meaning of `022` or `2.0` depends
on the field. This uses the parser of `warren apply`. It neither reads nor changes the state.
"""

import json
from contextlib import suppress
from typing import Any

import yaml
from starlette.requests import Request
from starlette.responses import Response

from warren.manager import planning
from warren.manager.gateway import bodies, manifests, requests
from warren.manager.gateway.endpoints import ENDPOINTS, RestEndpoint
from warren.manager.gateway.error_responses import json_response
from warren.manager.gateway.rest import RestHandlers
from warren.model import kinds, manifest, manifest_text, update_overrides
from warren.model.errors import InvalidInput, NotFound
from warren.model.kinds import Kind

PATH = "/manifests/{collection}"
PUTS = {
    each.kind.collection: each
    for each in ENDPOINTS
    if each.verb == "PUT" and each.noun and each.kind in kinds.OWNED
}
"""The endpoint that accepts the result, by collection."""
KEYS = ("yaml", "name", "kind")
"""The keys of the request's body. The last two are defaults for the manifest's own."""

_TEXT = "yaml"
_CHARACTERS_PER_VALUE = 100


async def handle(calls: RestHandlers, request: Request) -> Response:
    """Returns the manifest to a caller that may apply it."""
    caller = await calls.callers.of(request)
    if (put := PUTS.get(request.path_params["collection"])) is None:
        raise NotFound(f"no such collection; use one of {', '.join(PUTS)}")
    await calls.router.authorize(put.method_info, caller)
    async with calls.uploads.read(request) as body:
        found = await calls.context.plan_executor.run(
            lambda: _convert(put, bodies.parse(body)), planning.LARGE_PLAN_TASKS
        )
    return json_response(found)


def _convert(put: RestEndpoint, body: Any) -> dict[str, Any]:
    if not isinstance(body, dict) or not isinstance(body.get(_TEXT), str):
        raise InvalidInput(f"must be an object with the string {_TEXT}", path="body")
    for key in sorted(body.keys() - KEYS):
        raise manifest.unknown_key(key, KEYS, ())
    _require_few_values(text := body.pop(_TEXT))
    data = _only_manifest(put.kind, text.encode())
    if "/" in str(data.get("name")):  # A custom resource's name can include its kind.
        body.pop("kind", None)
    found = requests.parse(put, body | data)
    written = manifest.to_dict(found.spec, secrets=True, only=found.fields)
    written |= manifest.to_dict(found.spec, secrets=True, only=found.fields, omit_defaults=True)
    if found.update_override:
        written[update_overrides.KEY] = json.loads(found.update_override)
    if found.value is not None and put.kind is kinds.SECRET:
        raise InvalidInput("must not contain the secret's value; send it separately", path=_TEXT)
    return written if found.value is None else written | manifests.content(found.value)


def _only_manifest(kind: Kind, data: bytes) -> dict[Any, Any]:
    """Returns the manifest at the top level, or in the section of its kind."""
    if kind is not kinds.SERVICE:  # `warren apply` would take any top-level manifest for a service.
        document = manifest_text.document_in(data, _TEXT)
        if isinstance(document, dict) and kind.section not in document:
            return document
    sections = manifest_text.sections_in(data, _TEXT)
    match [(section, each) for section, found in sections.items() for each in found]:
        case [(kind.section, dict(found))]:
            return found
    raise InvalidInput(f"must declare one {kind.noun} and nothing else", path=_TEXT)


def _require_few_values(text: str) -> None:
    """Applies the limits of a JSON body. An alias counts as much as the value that it repeats."""
    count, sizes = 0, dict[str | None, int]()
    opened: list[tuple[str | None, int]] = []
    with suppress(yaml.YAMLError):  # The manifest's parser explains it.
        for event in yaml.parse(text, yaml.SafeLoader):
            if isinstance(event, yaml.AliasEvent):
                count += sizes.get(event.anchor, 1)
            elif isinstance(event, yaml.ScalarEvent):
                sizes[event.anchor] = 1 + len(event.value) // _CHARACTERS_PER_VALUE
                count += sizes[event.anchor]
            elif isinstance(event, yaml.CollectionStartEvent):
                opened.append((event.anchor, count))
                sizes[event.anchor] = bodies.VALUES_MAX  # It would contain itself.
                count += 1
            elif isinstance(event, yaml.CollectionEndEvent):
                anchor, start = opened.pop()
                sizes[anchor] = count - start
            if count > bodies.VALUES_MAX or len(opened) > bodies.DEPTH_MAX:
                limits = f"{bodies.VALUES_MAX:,} values or {bodies.DEPTH_MAX} levels"
                raise InvalidInput(f"has more than {limits}", path=_TEXT)
