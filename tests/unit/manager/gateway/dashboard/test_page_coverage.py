"""Tests that the dashboard has a page for everything that the REST API can read."""

from warren.manager.gateway import openapi
from warren.manager.gateway.dashboard.views import VIEWS

SHOWN_ON = {
    "/accesses": "/access",
    "/custom-resource-definitions": "/custom-resources",
    "/identity-ca": "/identities",
    "/imports": "/federation",
    "/join-tokens": "/access",
    "/leases": "/cluster",
    "/login": "/",
    "/mesh": "/cluster",
    "/past-events": "/events",
    "/peerings": "/federation",
    "/problems": "/",
    "/pushed-images": "/images",
    "/rollouts": "/services/{name}/rollout",
    "/secret-keys": "/cluster",
    "/security-check": "/security",
    "/session": "/",
    "/stack-logs": "/stacks/{name}",
    "/stack-objects": "/stacks/{name}",
    "/stack-urls": "/stacks/{name}",
    "/store": "/cluster",
    "/usage": "/",
    "/used-features": "/",
    "/watch": "/custom-resources",
}
"""The page of each collection that has no page under its own path."""


def test_every_rest_collection_has_a_page() -> None:
    readable = (path for path, verbs in openapi.document()["paths"].items() if "get" in verbs)
    collections = {f"/{path.split('/')[1]}" for path in readable}
    pages = {view.path for view in VIEWS}

    missing = {each for each in collections if SHOWN_ON.get(each, each) not in pages}

    assert missing == set(), "add a page to views.py, or name the page that shows it in SHOWN_ON"
    assert set(SHOWN_ON) - collections == set()
