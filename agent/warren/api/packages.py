"""Checks that grpcio and protobuf are new enough for the generated code.

`warren.api` imports this module first. A user with an older package then gets one line with the
upgrade command instead of a traceback.
"""

import re
import sys
from collections.abc import Mapping

import google.protobuf
import grpc

from warren.model.errors import FailedPrecondition

MINIMUM_VERSIONS: Mapping[str, str] = {"grpcio": "1.86.1", "protobuf": "7.35.1"}
"""The minimum versions in the generated code. agent/pyproject.toml requires the same."""


class OutdatedPackage(FailedPrecondition, ImportError):
    """A Python package is too old. This is also an ImportError, which Ansible modules expect."""


def require(installed: Mapping[str, str]) -> None:
    """Raises OutdatedPackage if one of these versions is below the minimum."""
    old = [
        name
        for name in MINIMUM_VERSIONS
        if _release(installed[name]) < _release(MINIMUM_VERSIONS[name])
    ]
    if old:
        found = ", ".join(f"{name} {installed[name]}" for name in old)
        wanted = " ".join(f"'{name}>={MINIMUM_VERSIONS[name]}'" for name in old)
        raise OutdatedPackage(
            f"Warren needs newer Python packages than {found}; run {sys.executable} -m pip "
            f"install {wanted}"
        )


def _release(version: str) -> list[int]:
    """Returns the numeric parts of a version: `[1, 86, 0]` for `1.86.0rc1`."""
    match = re.match(r"\d+(\.\d+)*", version)
    return [int(number) for number in match[0].split(".")] if match else []


require({"grpcio": grpc.__version__, "protobuf": google.protobuf.__version__})
