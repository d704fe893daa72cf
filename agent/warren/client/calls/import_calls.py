"""The `Client` methods for imports."""

from collections.abc import Sequence

from warren.client.calls.rpc import RpcCalls
from warren.model.imports import ImportApplied, ImportDeleted, ImportSpec, ImportView


class ImportCalls(RpcCalls):
    """Manages the local names of the services that peered clusters export."""

    def apply_import(
        self,
        spec: ImportSpec,
        fields: Sequence[str],
        *,
        expected_version: int = 0,
        dry_run: bool = False,
        foresee: bool = False,
    ) -> ImportApplied:
        """Creates an import, or changes the listed `fields` of it.

        With `foresee`, a dry run accepts a `share` whose local service does not exist yet.
        """
        return self._rpc(
            "ApplyImport",
            ImportApplied,
            spec=spec,
            fields=fields,
            expected_version=expected_version,
            dry_run=dry_run,
            foresee=foresee,
        )

    def get_import(self, name: str, *, stale: bool = False) -> ImportView:
        """Returns an import and its status. Raises NotFound if it is missing."""
        return self._rpc("GetImport", ImportView, name=name, stale=stale)

    def list_imports(self, *, stale: bool = False) -> tuple[ImportView, ...]:
        """Returns all imports, sorted by name."""
        return self._rpc_list("ListImports", ImportView, stale=stale)

    def delete_import(
        self, name: str, *, expected_version: int = 0, dry_run: bool = False
    ) -> ImportDeleted:
        """Removes an import. A local service with the same name keeps the virtual IP."""
        return self._rpc(
            "DeleteImport",
            ImportDeleted,
            name=name,
            expected_version=expected_version,
            dry_run=dry_run,
        )
