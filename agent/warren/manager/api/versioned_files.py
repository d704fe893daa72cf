"""The Apply and Delete logic that secrets and configs share.

Both have the same lifecycle. They differ in how a value becomes a version and whether it may be
shown; see `secrets.py` and `configs.py`.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypeVar

from warren.core.plans import secrets
from warren.core.specs import shared_files
from warren.core.specs.merging import SpecEdit
from warren.manager.api.writes import WriteIntent, WriteOptions
from warren.manager.context import ManagerContext
from warren.model import backup_targets
from warren.model.secrets import ConfigSpec, FileKind, SecretSpec
from warren.model.views import ConfigApplied, SecretApplied
from warren.state import references
from warren.state.apply import apply
from warren.state.cluster import ClusterState
from warren.state.commands import PutConfig, PutSecret

A = TypeVar("A", SecretApplied, ConfigApplied)


def check_value(
    state: ClusterState, kind: FileKind, spec: SecretSpec | ConfigSpec, value: bytes | None
) -> None:
    """Raises InvalidInput if a local file would have no value, or its users cannot use this one."""
    is_new = not spec.from_ and not references.newest_number(state, kind, spec.name)
    secrets.check_value(kind, spec.name, value, is_new=is_new)
    if value is not None:
        secrets.check_users(state, kind, spec.name, value)
        if isinstance(spec, SecretSpec) and spec.backup_target:
            backup_targets.decode(value, spec.name)


def put_fields(
    context: ManagerContext, edit: SpecEdit[Any], options: WriteOptions
) -> dict[str, Any]:
    """Returns the fields of a put command, except for the value."""
    return {
        "spec": edit.after,
        "expected_version": options.expected_version or edit.version,
        "mark": options.caller.mark or context.new_id(),
        "by": options.caller.name,
        "now": context.now(),
    }


def intent(
    state: ClusterState,
    edit: SpecEdit[Any],
    command: PutSecret | PutConfig,
    applied: Callable[[ClusterState, dict[str, Any]], A],
) -> WriteIntent[A]:
    """Returns the intent for a put command.

    `applied` builds the response from the resulting state and the fields that both kinds share.
    """
    kind = FileKind.SECRET if isinstance(command, PutSecret) else FileKind.CONFIG
    name = edit.after.name
    needed = edit.needed or command.value is not None
    after = apply(state, command)[0] if needed else state
    previous = references.newest_number(state, kind, name)
    number = references.newest_number(after, kind, name)
    is_redacted = kind is FileKind.SECRET
    fields = {
        "changed": needed,
        "before": edit.before,
        "after": edit.after,
        "changes": secrets.changes(edit.before, edit.after, (previous, number), hidden=is_redacted),
        "number": number,
        "rollouts": secrets.started_rollouts(state, after, kind, name),
        "warnings": shared_files.warnings(state, after, kind, name),
    }
    response = applied(after, fields)
    return WriteIntent(
        command=command if needed else None,
        version=edit.version,
        respond=lambda changed, version: replace(response, changed=changed, version=version),
        summary=f"{kind.value} {name} {'created' if edit.before is None else 'changed'}",
    )
