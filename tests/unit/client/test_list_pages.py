"""Tests that the client reads long lists in pages, from managers of this and older releases."""

import pytest
from warren.client import connect
from warren.client.calls import rpc
from warren.manager.api import pages
from warren.model.errors import InvalidInput
from warren.testing.builders import a_spec

NAMES = ["a", "b", "c"]


@pytest.fixture
def client(manager, endpoint):
    for name in NAMES:
        manager.put(a_spec(name, replicas=2))
    with connect(endpoints=[endpoint]) as connected:
        yield connected


def test_pages_add_up_to_the_whole_list(client, manager, monkeypatch):
    whole = client.list_services(), client.list_nodes()
    monkeypatch.setattr(rpc, "PAGE_SIZE", 2)
    manager.calls.clear()

    assert (client.list_services(), client.list_nodes()) == whole
    assert manager.calls == ["ListServices"] * 2 + ["ListNodes"] * 2


def test_a_page_ends_early_after_many_tasks_unless_it_is_a_summary(client, manager, monkeypatch):
    monkeypatch.setattr(pages, "PAGE_TASKS_MAX", 2)

    assert [len(view.tasks) for view in client.list_services()] == [2, 2, 2]
    assert [view.status.running for view in client.list_services(summary=True)] == [2, 2, 2]
    assert manager.calls == ["ListServices"] * 4


def test_nothing_is_repeated_if_an_older_manager_serves_a_later_page(client, monkeypatch):
    responses = [(NAMES[:2], "b"), (NAMES, "")]
    monkeypatch.setattr(pages, "select", lambda *_: responses.pop(0))

    assert [view.service.spec.name for view in client.list_services()] == NAMES


def test_a_list_continues_after_a_name_that_was_removed():
    assert pages.select(["d", "a", "c"], 1, "b") == (["c"], "c")


def test_a_request_without_a_page_size_gets_everything():
    assert pages.select(NAMES, 0, "", lambda _: pages.PAGE_TASKS_MAX) == (NAMES, "")


def test_a_negative_page_size_is_rejected():
    with pytest.raises(InvalidInput, match="page_size: must not be negative"):
        pages.select(NAMES, -1, "")
