# Copyright (c) The Warren authors
# SPDX-License-Identifier: GPL-3.0-or-later
"""Builds the images that manifests declare with `build`, for the modules that deploy services.

Older releases of the `warren` package cannot build but support everything else, so the code that
builds is imported only when it is needed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any, TypeVar

from ansible_collections.warren.core.plugins.module_utils.api.warren import WarrenModule

if TYPE_CHECKING:
    from warren.client import Client
    from warren.client.builds import BuildResult
    from warren.model.declarations import Declaration, Ownership

T = TypeVar("T")

BUILD_ARGUMENTS: dict[str, Any] = {
    "builder": {"type": "str", "choices": ["auto", "docker", "podman", "buildah"]},
    "build_force": {"type": "bool", "default": False},
    "build_pull": {"type": "bool", "default": False},
    "build_no_cache": {"type": "bool", "default": False},
}


def prepare(
    module: WarrenModule, client: Client, declaration: Declaration, ownership: Ownership
) -> tuple[Declaration, Sequence[BuildResult]]:
    """Builds and pushes the declaration's images, and returns it with their digests."""
    if not getattr(declaration, "builds", ()):
        return declaration, ()
    from warren.client import builds

    secrets = (each.value for build in declaration.builds for each in build.spec.secrets)
    module.no_log_values.update(filter(None, secrets))
    options = builds.BuildOptions(
        builder=module.params["builder"] or "",
        force=module.params["build_force"],
        pull=module.params["build_pull"],
        no_cache=module.params["build_no_cache"],
        dry_run=module.check_mode,
    )
    declaration, results = builds.prepare(client, declaration, ownership, options)
    for each in results:
        for line in (*each.warnings, *(() if each.digest else (str(each),))):
            module.warn(line)
    return declaration, results


def readable(applied: T, results: Sequence[BuildResult]) -> T:
    """Returns the result of an apply call with words in place of the digests of unbuilt images."""
    if all(each.digest for each in results):
        return applied
    from warren.client import builds

    return builds.readable(applied)


def with_results(result: dict[str, Any], results: Sequence[BuildResult]) -> dict[str, Any]:
    """Adds the images to a module's result."""
    more = {
        "builds": [each.to_dict() for each in results],
        "changed": result["changed"] or any(each.changed for each in results),
    }
    if "summary" in result:
        more["summary"] = [*map(str, results), *result["summary"]]
    return result | more
