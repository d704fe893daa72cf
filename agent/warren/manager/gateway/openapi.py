"""Generates the gateway's OpenAPI 3.1 document from the manifest dataclasses, the protobuf schema
and the table of endpoints.
"""

import re
from collections.abc import Mapping
from dataclasses import MISSING, fields
from datetime import timedelta
from enum import Enum
from types import UnionType
from typing import Annotated, Any, NewType, Union, get_args, get_origin, get_type_hints

from google.protobuf.descriptor import Descriptor, FieldDescriptor

import warren
from warren.core.problems.problem import Kind, Problem, Severity
from warren.core.security.reports import FAIL_ON
from warren.manager.gateway import (
    audit,
    conditions,
    field_types,
    lists,
    login_requests,
    manifests,
    problems,
    schema_inference,
    serialization,
    streams,
    terminal_requests,
    workloads,
    yaml_manifests,
)
from warren.manager.gateway.endpoints import CONTROL, ENDPOINTS, PREFIX, RestEndpoint
from warren.manager.gateway.lists import TaskRow
from warren.model import declarations, port_forms
from warren.model.clusters import ClusterSpec
from warren.model.constraints import Pattern, Range
from warren.model.custom_resources import CustomResourceStatus
from warren.model.declarations import Ownership
from warren.model.events import Event
from warren.model.field_docs import FieldDoc, is_switch
from warren.model.json_objects import JsonObject
from warren.model.services import Bytes, Protocol, Secret
from warren.model.views import ServiceView
from warren.reports import change_reports, service_reports

Schema = dict[str, Any]

_SCALARS: Mapping[object, Schema] = {
    str: {"type": "string"},
    int: {"type": "integer"},
    float: {"type": "number"},
    bool: {"type": "boolean"},
    timedelta: {"type": "string", "description": "a duration such as 30s", "examples": ["30s"]},
    JsonObject: {"type": "object", "description": "any JSON object of at most 64 KiB"},
    Secret: {"type": "string", "writeOnly": True},
    Bytes: {"type": "string", "description": "a size such as 512MiB", "examples": ["512MiB"]},
}
_KINDS: Mapping[str, Schema] = {
    "text": {"type": "string"},
    "bytes": {"type": "string"},
    "boolean": {"type": "boolean"},
    "number": {"type": "number"},
    "duration": _SCALARS[timedelta],
    "time": {"type": "string", "format": "date-time"},
}
_ERROR: Schema = {
    "type": "object",
    "required": ["error", "message"],
    "properties": {
        "error": {"type": "string", "description": "the name of the error class"},
        "message": {"type": "string", "description": "a human-readable description of the error"},
        "path": {"type": "string", "description": "the path of the invalid value"},
    },
}
_ERROR_RESPONSE: Schema = {
    "description": "the request failed; the body gives the reason",
    "content": {"application/json": {"schema": {"$ref": "#/components/schemas/Error"}}},
}
_KEY: Schema = {
    "name": "Idempotency-Key",
    "in": "header",
    "description": "identifies the change, so that retries with the same key apply it only once",
    "schema": {"type": "string", "pattern": "^[A-Za-z0-9_-]{1,64}$"},
}
_CREATE_ONLY: Schema = {
    "name": conditions.HEADER,
    "in": "header",
    "description": "creates the object, and fails with 409 if it exists",
    "schema": {"type": "string", "enum": ["*"]},
}
_MANIFEST: Schema = {
    "name": manifests.PARAMETER,
    "in": "query",
    "description": "returns only the manifest, which PUT accepts unchanged",
    "schema": {"type": "boolean"},
}
_STREAMS = ("Logs", "WatchCustomResources")
"""The methods whose items are streamed. Those of other streaming methods form a page."""


def document() -> Schema:
    """Returns the complete OpenAPI document."""
    schemas: dict[str, Schema] = {"Error": _ERROR}
    paths: dict[str, Schema] = {}
    for endpoint in ENDPOINTS:
        paths.setdefault(endpoint.path, {})[endpoint.verb.lower()] = _operation(endpoint, schemas)
    paths.update(_extra_paths())
    paths.update({read.path: {"get": _read_operation(read)} for read in workloads.READS})
    paths.update(terminal_requests.openapi_paths())
    paths.update(_login_paths(schemas))
    return {
        "openapi": "3.1.0",
        "info": {"title": "Warren", "version": warren.__version__},
        "servers": [{"url": PREFIX}],
        "security": [{"token": []}, {"certificate": []}, {"cookie": []}],
        "paths": dict(sorted(paths.items())),
        "components": {
            "schemas": schemas,
            "responses": {"Refused": _ERROR_RESPONSE},
            "securitySchemes": {
                "token": {"type": "http", "scheme": "bearer"},
                "certificate": {"type": "mutualTLS"},
                "cookie": {"type": "apiKey", "in": "cookie", "name": "__Host-warren"},
            },
        },
    }


def _operation(endpoint: RestEndpoint, schemas: dict[str, Schema]) -> Schema:
    method = CONTROL.methods_by_name[endpoint.method]
    parameters = [
        {"name": name, "in": "path", "required": True, "schema": _path_schema(method, name)}
        for name in endpoint.path_fields()
    ]
    in_body = endpoint.verb == "POST" and endpoint.method != "ApplyDeclaration"
    if not in_body:
        parameters += [_parameter(field, schemas) for field in endpoint.fields() if _is_flat(field)]
    if endpoint.is_list:
        parameters += _list_parameters()
    if endpoint.method_info.changes:
        parameters.append(_KEY)
    parameters += _condition_parameters(endpoint)
    response = _response_schema(endpoint, method.output_type, schemas)
    if put := manifests.put_of(endpoint):
        parameters.append(_MANIFEST)
        response = {"anyOf": [response, _manifest_schema(put, schemas)]}
    roles = " or ".join(sorted(endpoint.method_info.callers))
    is_stream = endpoint.method in _STREAMS
    operation: Schema = {
        "operationId": _operation_id(endpoint),
        "summary": f"{endpoint.method} (requires the role {roles})",
        "parameters": parameters,
        "responses": _responses(response, streams.LINES, streams.EVENTS)
        if is_stream
        else _responses(response),
    }
    if endpoint.verb in ("POST", "PUT", "PATCH"):
        body = (
            _fields_schema(endpoint.fields(), schemas)
            if in_body
            else _manifest_schema(endpoint, schemas)
        )
        content = {"application/json": {"schema": body}}
        operation["requestBody"] = {"required": not in_body, "content": content}
    return operation


def _condition_parameters(endpoint: RestEndpoint) -> list[Schema]:
    names = conditions.parameters(endpoint)
    found: list[Schema] = [
        {
            "name": name,
            "in": "query",
            "description": conditions.PARAMETERS[name],
            "schema": _SCALARS[str if name == "owner" else bool],
        }
        for name in names
    ]
    return [*found, _CREATE_ONLY] if "create_only" in names else found


def _operation_id(endpoint: RestEndpoint) -> str:
    """Returns the operation ID. The verb and path distinguish endpoints that share a method."""
    words = [word for word in endpoint.path.split("/") if word and "{" not in word]
    if endpoint.path.endswith("{kind}"):
        words.append("of_kind")
    return "_".join((endpoint.verb.lower(), endpoint.method, *words)).replace("-", "_")


def _responses(answer: Schema, *kinds: str) -> Schema:
    content = {kind: {"schema": answer} for kind in kinds or ("application/json",)}
    return {
        "200": {"description": "done", "content": content},
        "default": {"$ref": "#/components/responses/Refused"},
    }


def _response_schema(endpoint: RestEndpoint, message: Any, schemas: dict[str, Schema]) -> Schema:
    if endpoint.method == "ListServices":
        schemas["ServiceInList"] = schema_inference.schema_of(ServiceView, service_reports.report)
        schemas["ShortService"] = schema_inference.schema_of(lists.ServiceRow, lists.service_row)
        named = ("ServiceInList", "ShortService")
        return _page({"anyOf": [{"$ref": f"#/components/schemas/{name}"} for name in named]})
    if endpoint.method in _STREAMS:
        notice = {"type": "object", "required": ["notice"], "properties": {"notice": _SCALARS[str]}}
        lines = [_message(message, schemas), {"$ref": "#/components/schemas/Error"}]
        lines += [notice] if endpoint.method == "Logs" else []
        return {"anyOf": lines, "description": "each line of the stream"}
    if endpoint.is_list or CONTROL.methods_by_name[endpoint.method].server_streaming:
        repeated = [field for field in message.fields if field.is_repeated and endpoint.is_list]
        others = [field for field in message.fields if field.name != "next_page_token"]
        item = repeated[0].message_type if len(others) == 1 and repeated else message
        return _page(_message(item, schemas))
    return _message(message, schemas)


def _page(item: Schema) -> Schema:
    return {
        "type": "object",
        "required": ["items", "total"],
        "properties": {
            "items": {"type": "array", "items": item},
            "total": {"type": "integer", "description": "the number of items across all pages"},
        },
    }


def _message(message: Descriptor, schemas: dict[str, Schema]) -> Schema:
    """Registers a response schema and returns a reference to it. Reports match `-o json`."""
    if message.name not in schemas:
        # The placeholder stops the recursion for a message that contains itself.
        schemas[message.name] = {}
        if known := serialization.REPORTS.get(message.name):
            description = "the same format as `warren … -o json`"
            schemas[message.name] = {
                "description": description,
                **schema_inference.schema_of(*known),
            }
        else:
            schemas[message.name] = _fields_schema(message.fields, schemas)
    return {"$ref": f"#/components/schemas/{message.name}"}


def _fields_schema(found: Any, schemas: dict[str, Schema]) -> Schema:
    return {"type": "object", "properties": {f.name: _field(f, schemas) for f in found}}


def _field(field: FieldDescriptor, schemas: dict[str, Schema]) -> Schema:
    shape = field_types.of_field(field)
    if shape.message is not None:
        found = _message(shape.message, schemas)
    elif shape.kind == "enum":
        found = {"type": "string", "enum": list(shape.choices)}
    elif shape.kind == "integer":
        found = {"type": "integer", "minimum": shape.low, "maximum": shape.high}
    else:
        found = dict(_KINDS[shape.kind])
    if field.has_presence:
        return {"anyOf": [found, {"type": "null"}]}
    if shape.key is not None:
        return {"type": "object", "additionalProperties": found}
    return {"type": "array", "items": found} if shape.repeated else found


def _is_flat(field: FieldDescriptor) -> bool:
    """Returns whether the field can be a query parameter."""
    shape = field_types.of_field(field)
    return shape.message is None and shape.key is None


def _parameter(field: FieldDescriptor, schemas: dict[str, Schema]) -> Schema:
    return {"name": field.name, "in": "query", "schema": _field(field, schemas)}


def _path_schema(method: Any, name: str) -> Schema:
    field = method.input_type.fields_by_name.get(name)
    return _field(field, {}) if field is not None else {"type": "string"}


def _list_parameters() -> list[Schema]:
    numbers = {"limit": {"minimum": 1, "maximum": lists.LIMIT_MAX}, "offset": {"minimum": 0}}
    return [
        {
            "name": name,
            "in": "query",
            "description": text,
            "schema": {"type": "integer", **numbers[name]} if name in numbers else _SCALARS[str],
        }
        for name, text in lists.PARAMETERS.items()
    ]


def _manifest_schema(endpoint: RestEndpoint, schemas: dict[str, Schema]) -> Schema:
    """Returns the schema of the endpoint's manifests, derived from their dataclasses."""
    if endpoint.method == "SetCustomResourceStatus":
        return _type_schema(CustomResourceStatus, schemas)
    if endpoint.noun == "cluster":
        return _type_schema(ClusterSpec, schemas)
    if endpoint.noun:
        kind = endpoint.kind
        return _type_schema(declarations.MANIFESTS.get(kind.section, kind.spec), schemas)
    sections = {name: _type_schema(kind, schemas) for name, kind in declarations.MANIFESTS.items()}
    listed = {
        name: one if name == "cluster" else {"type": "array", "items": one}
        for name, one in sections.items()
    }
    return {"type": "object", "properties": {**listed, **_properties(Ownership, schemas)}}


def _type_schema(hint: Any, schemas: dict[str, Schema]) -> Schema:
    """Returns the schema for a type hint, as `model/manifest.py` parses it."""
    if hint in _SCALARS:
        return dict(_SCALARS[hint])
    if isinstance(hint, NewType):
        return _type_schema(hint.__supertype__, schemas)
    origin, inside = get_origin(hint), get_args(hint)
    if origin is Annotated:
        return {**_type_schema(inside[0], schemas), **_limits(inside[1:])}
    if origin in (Union, UnionType):
        (one,) = (each for each in inside if each is not type(None))
        return {"anyOf": [_type_schema(one, schemas), {"type": "null"}]}
    if origin is tuple:
        return {"type": "array", "items": _type_schema(inside[0], schemas)}
    if origin is Mapping:
        return {"type": "object", "additionalProperties": _type_schema(inside[1], schemas)}
    if issubclass(hint, Enum):
        words = port_forms.PROTOCOLS if hint is Protocol else (member.value for member in hint)
        return {"type": "string", "enum": list(words)}
    found = _dataclass_schema(hint, schemas)
    return {"anyOf": [{"type": "boolean"}, found]} if is_switch(hint) else found


def _dataclass_schema(hint: Any, schemas: dict[str, Schema]) -> Schema:
    name = hint.__name__.strip("_").removesuffix("Manifest").removesuffix("Spec") + "Manifest"
    if name not in schemas:
        schemas[name] = {}  # The placeholder stops the recursion for a class that contains itself.
        needed = [
            f.name.rstrip("_")
            for f in fields(hint)
            if f.default is MISSING
            and f.default_factory is MISSING
            and f.name not in ("name", "kind")
        ]
        schemas[name] = {
            "type": "object",
            "additionalProperties": False,
            **({"required": needed} if needed else {}),
            "properties": _properties(hint, schemas),
        }
    return {"$ref": f"#/components/schemas/{name}"}


def _properties(kind: Any, schemas: dict[str, Schema]) -> dict[str, Schema]:
    hints = get_type_hints(kind, include_extras=True)
    return {f.name.rstrip("_"): _type_schema(hints[f.name], schemas) for f in fields(kind)}


def _limits(notes: tuple[Any, ...]) -> Schema:
    found: Schema = {}
    for note in notes:
        match note:
            case Range(low=low, high=high):
                found |= {"minimum": low, "maximum": high}
            # Inline flags are specific to Python.
            case Pattern(regex=regex) if not regex.startswith("(?"):
                found |= {"pattern": f"^({regex})$"}
            case FieldDoc(text=text):
                found |= {"description": text}
    return found


def _problems_schema() -> Schema:
    item, counts = schema_inference.schema_of(Problem, problems.to_plain), _SCALARS[int]
    item["properties"] |= {"severity": _type_schema(Severity, {}), "kind": _type_schema(Kind, {})}
    page = _page(item)
    for name in ("severities", "kinds"):
        page["properties"][name] = {"type": "object", "additionalProperties": counts}
    return page


def _read_operation(read: workloads.Read) -> Schema:
    answer = schema_inference.schema_of(read.kind, read.report)
    required = (
        *((name, "path", str) for name in re.findall(r"{(\w+)}", read.path)),
        *((name, "query", int) for name in read.numbers),
    )
    return {
        "operationId": read.operation,
        "summary": read.summary,
        "parameters": [
            *(
                {"name": name, "in": where, "required": True, "schema": _SCALARS[kind]}
                for name, where, kind in required
            ),
            {"name": "stale", "in": "query", "schema": _SCALARS[bool]},
            *(_list_parameters() if read.is_list else ()),
        ],
        "responses": _responses(_page(answer) if read.is_list else answer),
    }


def _login_paths(schemas: dict[str, Schema]) -> dict[str, Schema]:
    paths: dict[str, Schema] = {}
    for verb, path, name, summary, body, answer in login_requests.OPERATIONS:
        operation = {"operationId": name, "summary": summary, "security": []}
        paths.setdefault(path, {})[verb] = {**operation, "responses": _responses(answer)}
        if body is not None:
            content = {"application/json": {"schema": _type_schema(body, schemas)}}
            paths[path][verb]["requestBody"] = {"required": True, "content": content}
    return paths


def _extra_paths() -> dict[str, Schema]:
    """Returns the paths that do not correspond to an API method."""
    text: Schema = {"type": "string"}
    login: Schema = {"type": "object", "properties": {"code": text, "token": text}}
    body = {"required": True, "content": {"application/json": {"schema": login}}}
    last = {"name": "Last-Event-ID", "in": "header", "schema": {"type": "string"}}
    service = {"name": "service", "in": "query", "schema": text}
    anything: Schema = {"type": "object"}
    severity: Schema = {"type": "string", "enum": list(FAIL_ON), "default": "high"}
    collection = {**text, "enum": list(yaml_manifests.PUTS)}
    source = {**anything, "properties": dict.fromkeys(yaml_manifests.KEYS, text)}
    return {
        yaml_manifests.PATH: {
            "post": {
                "operationId": "convertManifest",
                "summary": "convert a manifest in YAML to the JSON that PUT accepts",
                "parameters": [
                    {"name": "collection", "in": "path", "required": True, "schema": collection}
                ],
                "requestBody": {**body, "content": {"application/json": {"schema": source}}},
                "responses": _responses(anything),
            }
        },
        "/events": {
            "get": {
                "operationId": "getEvents",
                "summary": "stream all changes as server-sent events",
                "parameters": [last, service],
                "responses": _responses(text, "text/event-stream"),
            }
        },
        "/tasks": {
            "get": {
                "operationId": "getTasks",
                "summary": "list the tasks of all services",
                "parameters": _list_parameters(),
                "responses": _responses(_page(schema_inference.schema_of(TaskRow, lists.task))),
            }
        },
        "/problems": {
            "get": {
                "operationId": "getProblems",
                "summary": "list everything that needs attention, most severe first",
                "parameters": _list_parameters(),
                "responses": _responses(_problems_schema()),
            }
        },
        "/security-check": {
            "get": {
                "operationId": "getSecurityCheck",
                "summary": "check managers, nodes, services and routes for unsafe settings",
                "parameters": [{"name": "fail_on", "in": "query", "schema": severity}],
                "responses": _responses(anything),
            }
        },
        "/audit": {
            "get": {
                "operationId": "getAudit",
                "summary": "list this manager's copy of the audit trail, newest first",
                "parameters": audit.QUERY_SCHEMA,
                "responses": _responses(audit.RESPONSE_SCHEMA),
            }
        },
        "/past-events": {
            "get": {
                "operationId": "getPastEvents",
                "summary": "list the events that this manager has recorded, newest first",
                "parameters": _list_parameters(),
                "responses": _responses(
                    _page(schema_inference.schema_of(Event, change_reports.event))
                ),
            }
        },
        "/session": {
            "get": {
                "operationId": "getSession",
                "summary": "get the signed-in user",
                "responses": _responses(anything),
            },
            "post": {
                "operationId": "beginSession",
                "summary": "sign a browser in with a code from `warren ui` or with a token",
                "security": [],
                "requestBody": body,
                "responses": _responses(anything),
            },
            "delete": {
                "operationId": "endSession",
                "summary": "sign the browser out",
                "security": [],
                "responses": {"204": {"description": "done"}},
            },
        },
    }
