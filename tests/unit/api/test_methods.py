"""Tests that the table of methods matches the schema exactly."""

from collections.abc import Iterator

import pytest
from google.protobuf.descriptor import MethodDescriptor
from warren.api import methods, warren_pb2
from warren.api.methods import Method


def in_schema() -> Iterator[tuple[str, MethodDescriptor]]:
    for service in warren_pb2.DESCRIPTOR.services_by_name.values():
        for method in service.methods:
            yield f"/{service.full_name}/{method.name}", method


def test_each_method_of_the_schema_has_one_row() -> None:
    assert sorted(method.path for method in methods.METHODS) == sorted(p for p, _ in in_schema())


@pytest.mark.parametrize("method", methods.METHODS, ids=lambda method: method.name)
def test_each_row_matches_the_schema(method: Method) -> None:
    descriptor = dict(in_schema())[method.path]
    can_be_tried = "dry_run" in descriptor.input_type.fields_by_name
    may_be_old = "stale" in descriptor.input_type.fields_by_name

    assert method.changes or not can_be_tried
    assert not (method.changes and may_be_old)
    assert descriptor.server_streaming or not method.resumable


def test_only_joining_needs_no_certificate() -> None:
    open_to_all = [m.name for m in methods.METHODS if m.callers == methods.ANYONE]
    assert open_to_all == ["Join", "GetJoinKey", "RedeemInvitation"]


def test_a_viewer_changes_nothing_and_a_backup_reads_no_more_than_it_needs() -> None:
    open_to = {
        role: {m.name for m in methods.METHODS if role in m.callers}
        for role in (methods.VIEWER, methods.BACKUP)
    }

    changed = [m.name for m in methods.METHODS if m.changes and m.name in open_to[methods.VIEWER]]
    assert changed == ["RenewAccess"], "of its own certificate alone"
    assert open_to[methods.BACKUP] - open_to[methods.VIEWER] == {"Backup"}
