# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Loads applications from Compose files, for warren_apply and warren_compose.

Older releases of the `warren` package cannot read Compose files but support everything else, so the
Compose code is imported only when it is needed.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Sequence
from datetime import timedelta
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from ansible_collections.warren.core.plugins.module_utils import imports
from ansible_collections.warren.core.plugins.module_utils.api import services
from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule, fail

try:
    from warren.client import rollouts
except ImportError as error:
    imports.failed(error)

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.answers import DeclarationApplied
    from warren.compose.converting import ConvertedProject
    from warren.compose.selections import Choices
    from warren.model.declarations import Declaration, Ownership
    from warren.model.views import ServiceView


def projects_of(
    module: WarrenModule, files: Sequence[str], choices: Choices | None = None, **load_options: Any
) -> tuple[ConvertedProject, ...]:
    """Converts the Compose files to one application, or to none if there are no files.

    Raises InvalidInput with everything that was rejected. In check mode, conversion notes are
    emitted as warnings.
    """
    if not files:
        return ()
    _require(module)
    from warren.compose import reading

    named: dict[str, Any] = {"services": choices.services} if choices else {}
    project = reading.load(files, environment=os.environ, **named, **load_options)
    owner = module.params.get("owner") or ""
    # An older release of the package lacks these parameters.
    consent = {"without_docker_socket": True} if module.params["without_docker_socket"] else {}
    pins = {"awaits_images": True} if find_spec("warren.compose.images") else {}
    with module.client() as client:
        converted = _convert_for(module)(client, project, owner, **consent, **pins)
        if choices:
            from warren.compose import selections

            converted = selections.select(client, converted, project, choices)
    if module.check_mode:
        for note in notes_of((converted,)):
            module.warn(note)
    converted.raise_for_errors()
    return (converted,)


def choices_of(module: WarrenModule) -> Choices | None:
    """Returns the selection of warren_compose, or None for a plain deployment of everything."""
    params = module.params
    if not params["services"] and params["recreate"] == "auto":
        return None
    try:
        from warren.compose.selections import Choices, Recreate
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))
    return Choices(
        services=params["services"],
        dependencies=params["dependencies"],
        recreate=Recreate(params["recreate"]),
    )


def selected_views(module: WarrenModule, client: Client, name: str) -> Sequence[ServiceView]:
    """Returns the deployed services that warren_compose stops, starts or restarts."""
    try:
        from warren.compose.members import to_restart, to_start, to_stop
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))
    from warren.client import stacks

    stack, keys = stacks.read(client, name), module.params["services"]
    if module.params["state"] == "restarted":
        return to_restart(stack, keys, None)
    return (to_stop if module.params["state"] == "stopped" else to_start)(stack, keys)


def name_of(module: WarrenModule, files: Sequence[str], name: str, **load_options: Any) -> str:
    """Returns the application's stack name. If `name` is given, no file is read."""
    _require(module)
    from warren.compose import reading
    from warren.compose.converting import names

    return names.stack_of(name or reading.load(files, environment=os.environ, **load_options).name)


def _require(module: WarrenModule) -> None:
    try:
        import warren.compose.converting  # noqa: F401
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))


def _convert_for(module: WarrenModule) -> Callable[..., ConvertedProject]:
    try:
        from warren.compose.deploy import convert_for
    except ImportError as error:  # An older release would back writable directories with memory.
        module.fail_json(msg=imports.advice(error))
    return convert_for


def with_images(
    module: WarrenModule,
    client: Client,
    projects: Sequence[ConvertedProject],
    declaration: Declaration,
    ownership: Ownership,
) -> tuple[tuple[ConvertedProject, ...], Declaration]:
    """Pins the application's images, and applies their settings. This follows the builds."""
    pull = module.params.get("pull") or ""
    if not projects or not (pull or hasattr(projects[0], "with_images")):
        return tuple(projects), declaration
    try:
        from warren.compose import images
    except ImportError as error:
        module.fail_json(msg=imports.advice(error))
    converted, declaration = images.apply(
        client,
        projects[0],
        declaration,
        ownership,
        pull=pull,
        recreate=module.params.get("recreate") == "always",
        dry_run=module.check_mode,
    )
    for note in converted.image_notes if module.check_mode else ():
        module.warn(note)
    return (converted,), declaration


def notes_of(projects: Sequence[ConvertedProject]) -> list[str]:
    """Returns the conversion notes of the projects, one per line."""
    return [line for project in projects for line in project.warning_lines]


def apply(
    module: WarrenModule,
    client: Client,
    projects: Sequence[ConvertedProject],
    declaration: Declaration,
    ownership: Ownership,
) -> DeclarationApplied:
    """Applies the declaration. Compose services are deployed in dependency order."""
    check = module.check_mode
    if not projects:
        return client.apply_declaration(declaration, ownership, dry_run=check, foresee=check)
    from warren.compose import deploy

    planned = client.apply_declaration(declaration, ownership, dry_run=True, foresee=check)
    # This fails before anything has changed.
    plan = deploy.preview(client, projects[0], declaration, ownership, planned, foresee=check)
    if check:
        return plan
    timeout = timedelta(seconds=module.params["wait_timeout"])
    try:
        return deploy.apply(client, projects[0], declaration, ownership, planned, timeout=timeout)
    except rollouts.RolloutWaitFailed as error:
        fail(module, error, logs=services.logs(error))
        raise
