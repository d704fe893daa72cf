"""Tests the differences that plans show."""

from warren.core.specs import merging
from warren.model import manifest
from warren.model.views import Change


def test_a_null_that_means_something_is_a_change():
    route = {"name": "www", "host": "a.example", "service": "web"}
    routes = (manifest.parse_route({**route, "request_headers": e})[0] for e in ({}, {"X": None}))
    resources = (
        manifest.parse_custom_resource({"kind": "k", "name": "a", "spec": {"a": 1, **each}})[0]
        for each in ({"b": None}, {})
    )

    assert merging.changes(*routes) == (Change(path="request_headers.X", before="", after="null"),)
    assert merging.changes(*resources) == (Change(path="spec.b", before="null", after=""),)
