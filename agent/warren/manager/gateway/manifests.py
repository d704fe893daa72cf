"""Converts an object to the manifest that `?manifest=true` returns, and that PUT accepts unchanged.

A manifest omits defaults, the values that the cluster writes, and the values of secrets.
"""

import base64
from contextlib import suppress
from dataclasses import replace
from typing import Any

from google.protobuf.message import Message

from warren.api import convert
from warren.manager.gateway import serialization
from warren.manager.gateway.endpoints import ENDPOINTS, RestEndpoint
from warren.model import containers, kinds, manifest
from warren.model.errors import InvalidInput
from warren.model.route_views import RouteView
from warren.model.services import ServiceMode, ServiceSpec
from warren.model.views import ConfigView, ServiceView

PARAMETER = "manifest"

_PUT_BY_PATH = {each.path: each for each in ENDPOINTS if each.verb == "PUT" and each.noun}
_KIND_BY_VIEW = {kind.view: kind for kind in kinds.KINDS}


def put_of(endpoint: RestEndpoint) -> RestEndpoint | None:
    """Returns the endpoint that accepts the manifest of what `endpoint` gets, if there is one."""
    return _PUT_BY_PATH.get(endpoint.path) if endpoint.verb == "GET" else None


def of_view(message: Message) -> dict[str, Any]:
    """Returns the manifest of the object in the response of a Get method."""
    view: Any = convert.from_message(message, serialization.REPORTS[message.DESCRIPTOR.name][0])
    match view:
        case ServiceView():
            return _service(view.service.spec)
        case ConfigView() if not view.spec.from_:
            return {**_written(view.spec), **content(view.versions[-1].data)}
        case RouteView() if not view.spec.name:
            service = view.id.partition(".")[0]
            problem = f"route {view.id} is part of service {service}; get the service's manifest"
            raise InvalidInput(problem, path=PARAMETER)
    return _written(_KIND_BY_VIEW[type(view)].spec_of(view))


def _written(spec: Any) -> dict[str, Any]:
    return {"name": spec.name, **manifest.to_dict(spec, omit_defaults=True)}


def _service(spec: ServiceSpec) -> dict[str, Any]:
    written = _written(containers.map_containers(spec, lambda _, each: _unpinned(each)))
    is_autoscaled = spec.autoscale is not None and spec.replicas > 0
    if spec.mode is not ServiceMode.REPLICATED or is_autoscaled:
        written.pop("replicas", None)
    return written


def _unpinned(spec: ServiceSpec) -> ServiceSpec:
    return replace(
        spec,
        secrets=tuple(replace(each, pinned=0) for each in spec.secrets),
        configs=tuple(replace(each, pinned=0) for each in spec.configs),
    )


def content(data: bytes) -> dict[str, str]:
    """Returns the key of a manifest that holds a config's value."""
    if b"\0" not in data:  # A manifest's strings cannot contain it.
        with suppress(UnicodeDecodeError):
            return {"content": data.decode()}
    return {"content_base64": base64.b64encode(data).decode()}
