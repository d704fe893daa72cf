"""Keeps the former paths of moved modules importable, without a file for each.

A path is listed if it was released, or if a released collection imports it on hosts.
"""

import importlib
import sys
from importlib.machinery import ModuleSpec
from types import ModuleType

_CALLS = "access declaration image job lease node rollout route secret task usage volume"
MODULES = {
    "warren.api.certificates": "warren.pki.certificates",
    "warren.client.attempts": "warren.client.calls.attempts",
    "warren.client.foreseeing": "warren.client.dry_run",
    "warren.client.hiding": "warren.client.redaction",
    "warren.client.mesh_reports": "warren.reports.mesh_reports",
    "warren.client.stub": "warren.client.calls.stub",
    "warren.client.usage_reports": "warren.reports.usage_reports",
    "warren.drivers.host_mounts": "warren.drivers.host.host_mounts",
    **{
        f"warren.client.{each}_calls": f"warren.client.calls.{each}_calls"
        for each in _CALLS.split()
    },
}
"""The current path of each module, by its former path."""


def install() -> None:
    """Makes `import` resolve a former path to the module itself, rather than to a copy."""
    sys.meta_path.append(_Finder())


class _Finder:
    def find_spec(self, name: str, *_: object, **__: object) -> ModuleSpec | None:
        # A loader needs only the two methods below, and `importlib.abc` is slow to import.
        return ModuleSpec(name, self) if name in MODULES else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Lets `import` create a placeholder, which `exec_module` replaces."""

    def exec_module(self, module: ModuleType) -> None:
        sys.modules[module.__name__] = importlib.import_module(MODULES[module.__name__])
