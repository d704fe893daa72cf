"""Every kind has the same REST endpoints, and their responses match the OpenAPI document."""

import pytest
import requests
import schemathesis
from schemathesis.specs.openapi import checks
from warren.manager.gateway import openapi
from warren.model import declarations, kinds

from tests.kinds.examples import Objects
from tests.terraform.gateway import PORT

CHECKS = [checks.response_schema_conformance, checks.content_type_conformance]


@pytest.fixture(scope="module")
def document():
    return schemathesis.openapi.from_dict(openapi.document())


@pytest.fixture
def ask(gateway, document):
    """Returns a function that sends a request, and checks the response against the document."""

    def send(verb, path, names=(), *, status=200, **more):
        operation = document[path][verb]
        given = zip((each.name for each in operation.path_parameters), names, strict=True)
        case = operation.Case(path_parameters=dict(given), **more)
        response = case.call(
            base_url=f"https://{gateway.addresses[0]}:{PORT}/api/v1",
            headers={"authorization": f"Bearer {gateway.token}"},
            session=session,
            verify=str(gateway.ca),
        )
        assert response.status_code == status, response.text
        case.validate_response(response, checks=CHECKS)
        return response

    with requests.Session() as session:
        session.trust_env = False
        yield send


def test_an_object_is_read_changed_and_deleted(ask, objects):
    kind, example, dry = objects.kind, objects.example, {"dry_run": "true"}
    path = f"/{kind.collection}/" + ("{kind}/{name}" if example.prefix else "{name}")
    one, typo = (objects.name(each).split("/") for each in ("one", "typo"))

    assert "one" in [each["name"] for each in ask("GET", f"/{kind.collection}").json()["items"]]
    assert ask("GET", path, one).json()["name"] == "one"
    message = ask("GET", path, typo, status=404).json()["message"]
    assert message.startswith(f"{kind.noun} {objects.name('typo')} not found")

    if kind.has_apply:
        ask("PATCH", path, one, body=example.change, query=dry)
        assert objects.spec("one") == objects.expected("one")
        ask("PATCH", path, one, body=example.change)
        assert objects.spec("one") == objects.expected("one", changed=True)
        ask("GET", path, one, query={"manifest": "true"})
        ask("PUT", path, one, body=objects.manifest("one", example.manifest))
        assert objects.spec("one") == objects.expected("one")

    force = {"force": "true"} if example.rm else {}
    assert ask("DELETE", path, one, query=dry | force).json()["changed"]
    assert objects.spec("one") is not None
    assert ask("DELETE", path, one, query=force).json()["changed"]
    assert objects.spec("one") is None
    assert not ask("DELETE", path, typo).json()["changed"]


ENDLESS = ("/events", "/watch/custom-resources/{kind}")


def test_every_read_of_a_cluster_with_all_kinds_matches_the_document(ask, warren, client, manager):
    for kind in kinds.KINDS:
        Objects(kind, client, manager).create("web" if kind is kinds.SERVICE else "one")
    target = {"name": "s3", "repository": "s3:s3.example/bucket", "password": "a-long-password"}
    client.apply_declaration(declarations.parse({"backup_targets": [target]}, lambda _: b""))
    for line in (
        "service update web --image web:2 --secret one --config one",
        "service create nightly web:1 --mode job --stack one",
        "job run nightly",
        'volume update one --backup {"target":"s3","live":true}',
    ):
        result = warren(*line.split())
        assert result.code == 0, result.err
    task = next(each.id for each in client.get_service("web").tasks if each.ready)
    values = {"service": "web", "task": task, "kind": "site", "run": 1, "number": 1}
    query = {"from": 1, "to": 2}

    for path, operations in openapi.document()["paths"].items():
        if "get" not in operations or path in ENDLESS or "terminal" in path or "pushed" in path:
            continue
        parameters = operations["get"].get("parameters", ())
        names = [values.get(each["name"], "one") for each in parameters if each["in"] == "path"]
        needed = {p["name"]: query[p["name"]] for p in parameters if p["name"] in query}
        if "/runs" in path or path.startswith("/jobs/"):
            names[0] = "nightly"
        ask("GET", path, ["web"] if path == "/services/{name}" else names, query=needed)
