"""The `Client` methods for custom resources and their definitions."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from warren.client.calls.rpc import RpcCalls
from warren.model.custom_resources import (
    CustomResource,
    CustomResourceApplied,
    CustomResourceChanges,
    CustomResourceDefinitionApplied,
    CustomResourceDefinitionSpec,
    CustomResourceDefinitionView,
    CustomResourceDeleted,
    CustomResourceSpec,
    CustomResourceStatus,
    CustomResourceStatusSet,
)
from warren.model.leases import LeaseClaim


class CustomResourceCalls(RpcCalls):
    """Manages user-defined kinds and their objects. `model.json_objects` encodes their data."""

    def apply_custom_resource_definition(
        self,
        spec: CustomResourceDefinitionSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> CustomResourceDefinitionApplied:
        """Creates a definition, or changes the listed `fields` of it."""
        return self._rpc(
            "ApplyCustomResourceDefinition",
            CustomResourceDefinitionApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def get_custom_resource_definition(
        self, name: str, *, stale: bool = False
    ) -> CustomResourceDefinitionView:
        """Returns a definition. Raises NotFound if it is missing."""
        return self._rpc(
            "GetCustomResourceDefinition", CustomResourceDefinitionView, name=name, stale=stale
        )

    def list_custom_resource_definitions(
        self, *, stale: bool = False
    ) -> tuple[CustomResourceDefinitionView, ...]:
        """Returns all definitions, sorted by name."""
        return self._rpc_list(
            "ListCustomResourceDefinitions", CustomResourceDefinitionView, stale=stale
        )

    def delete_custom_resource_definition(
        self, name: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> bool:
        """Removes a definition that has no objects. Returns True if it existed."""
        return self._rpc_changed(
            "DeleteCustomResourceDefinition",
            name=name,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def apply_custom_resource(
        self,
        spec: CustomResourceSpec,
        fields: Sequence[str] = ("kind", "name", "spec"),
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foresee: bool = False,
    ) -> CustomResourceApplied:
        """Creates an object, or replaces its spec if `fields` lists it.

        With `foresee`, a dry run accepts an object whose kind is not defined yet, with a warning.
        """
        return self._rpc(
            "ApplyCustomResource",
            CustomResourceApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            foresee=foresee,
        )

    def get_custom_resource(self, kind: str, name: str, *, stale: bool = False) -> CustomResource:
        """Returns an object with its status. Raises NotFound if it is missing."""
        return self._rpc("GetCustomResource", CustomResource, kind=kind, name=name, stale=stale)

    def list_custom_resources(
        self, kind: str = "", *, stale: bool = False
    ) -> tuple[CustomResource, ...]:
        """Returns the objects of one kind or of all, sorted by key. A long list is read in pages.

        Raises NotFound if the kind is not defined.
        """
        return self._rpc_pages(
            "ListCustomResources",
            CustomResource,
            lambda each: each.spec.key,
            kind=kind,
            stale=stale,
        )

    def delete_custom_resource(
        self,
        kind: str,
        name: str,
        *,
        force: bool = False,
        expected_version: int = 0,
        dry_run: bool = False,
    ) -> CustomResourceDeleted:
        """Removes an object. That of a controlled kind waits for its controller, unless `force`."""
        return self._rpc(
            "DeleteCustomResource",
            CustomResourceDeleted,
            kind=kind,
            name=name,
            force=force,
            expected_version=expected_version,
            dry_run=dry_run,
        )

    def set_custom_resource_status(
        self,
        kind: str,
        name: str,
        status: CustomResourceStatus,
        *,
        lease: LeaseClaim | None = None,
        dry_run: bool = False,
    ) -> CustomResourceStatusSet:
        """Replaces an object's status, without changing its version.

        Raises FailedPrecondition if `lease` was lost, and Conflict if the stored status describes a
        newer version than this one.
        """
        return self._rpc(
            "SetCustomResourceStatus",
            CustomResourceStatusSet,
            kind=kind,
            name=name,
            status=status,
            lease=lease,
            dry_run=dry_run,
        )

    def finish_custom_resource_deletion(
        self,
        kind: str,
        name: str,
        *,
        expected_version: int = 0,
        lease: LeaseClaim | None = None,
        dry_run: bool = False,
    ) -> bool:
        """Removes an object that is `removing`. Returns False if it is already gone."""
        return self._rpc_changed(
            "FinishCustomResourceDeletion",
            kind=kind,
            name=name,
            expected_version=expected_version,
            lease=lease,
            dry_run=dry_run,
        )

    def watch_custom_resources(
        self, kind: str, *, name: str = "", after: str = "", timeout: float | None = None
    ) -> Iterator[CustomResourceChanges]:
        """Yields all objects of a kind with `reset`, then their changes. `name` selects one object.

        Changes in quick succession are merged. When the stream ends with Unavailable, or with
        DeadlineExceeded after `timeout` seconds, call this again with the last `cursor` as `after`.
        The first update then has what happened since, or is a reset, so nothing is missed.
        Raises NotFound if the kind is not defined, or no longer.
        """
        parts: list[CustomResourceChanges] = []
        for part in self._rpc_stream(
            "WatchCustomResources",
            CustomResourceChanges,
            timeout,
            kind=kind,
            name=name,
            after=after,
        ):
            parts.append(part)
            if not part.more:
                resources = tuple(resource for each in parts for resource in each.resources)
                first, parts = parts[0], []
                yield replace(first, resources=resources, cursor=part.cursor, more=False)
