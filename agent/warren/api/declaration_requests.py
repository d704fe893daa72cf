"""Converts a declaration to its API request, for the client and the gateway."""

from dataclasses import asdict
from typing import Any

from warren.api import convert, warren_pb2
from warren.model.declarations import LISTS, Declaration, Declared, Ownership


def request_of(
    declaration: Declaration, ownership: Ownership, *, dry_run: bool = False, foresee: bool = False
) -> warren_pb2.ApplyDeclarationRequest:
    """Builds the API request for a declaration."""
    options = asdict(ownership)
    options["spare"] = map(convert.to_message, ownership.spare)
    request = warren_pb2.ApplyDeclarationRequest(**options, dry_run=dry_run)
    for section in LISTS:
        for declared in getattr(declaration, section):
            fill(getattr(request, section).add(), declared)
    for node in request.nodes:
        node.name = node.spec.name
    for service in request.services:
        service.dry_run = dry_run
    each: Any
    for each in (*request.services, *request.admission_policies, *request.custom_resources):
        each.foresee = foresee
    if declaration.cluster is not None:
        fill(request.cluster, declaration.cluster)
    return request


def fill(request: Any, declared: Declared[Any]) -> None:
    """Sets the spec, the given fields and the value of an Apply request."""
    request.spec.CopyFrom(convert.to_message(declared.spec))
    request.fields.extend(declared.fields)
    if declared.value is not None:
        request.value = declared.value
    if declared.update_override:
        request.update_override = declared.update_override
