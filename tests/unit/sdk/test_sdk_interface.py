"""Pins the SDK's public interface, and runs the examples of docs/extend/sdk.md.

Users rely on `INTERFACE`. A release may add names, and parameters or fields that have a default.
Any other change to it breaks their programs.
"""

import inspect
import re
import subprocess
import sys
from datetime import timedelta
from pathlib import Path
from typing import Any

import pytest
from warren import sdk
from warren.model.errors import InvalidInput

from tests.harness.documented import DOCS

INTERFACE = """
Cluster
  *nodes: tuple[Node, ...] = ()
Node
  *name: str
  *labels: Mapping[str, str] = <factory>
  *ready: bool = True
  *availability: str = 'active'
  *cpus: float = 0.0
  *memory_bytes: int = 0
  *cpus_reserved: float = 0.0
  *memory_reserved_bytes: int = 0
  *cpus_used: float | None = None
  *memory_used_bytes: int | None = None
  *tasks: tuple[Task, ...] = ()
Ranking
  *scores: Mapping[str, float] = <factory>
  *exclude: Mapping[str, str] = <factory>
Resource
  *kind: str
  *name: str
  *spec: Mapping[str, Any] = <factory>
  *version: int = 0
  *data: Mapping[str, Any] = <factory>
  .owner
Result
  *manifests: Mapping[str, Any] | None = None
  *ready: bool = True
  *message: str = ''
  *data: Mapping[str, Any] | None = None
  *requeue_after: timedelta | None = None
Task
  *id: str
  *service: str
  *node: str
  *state: str = 'running'
  *cpus_used: float | None = None
  *memory_used_bytes: int | None = None
rank
  name: str
  function: Callable[[Cluster], Ranking]
  *valid: timedelta = timedelta(seconds=300)
  *context: str = ''
  *stop: threading.Event | None = None
run
  kind: str
  reconcile: Callable[[Resource], Result]
  *cleanup: Callable[[Resource], None] | None = None
  *resync: timedelta = timedelta(seconds=60)
  *context: str = ''
  *stop: threading.Event | None = None
"""
BLOCKS = re.findall(r"^```python\n(.*?)^```", (DOCS / "extend/sdk.md").read_text(), re.M | re.S)


def interface() -> str:
    lines = []
    for name in sdk.__all__:
        value = getattr(sdk, name)
        lines += [name, *(f"  {each}" for each in _parameters(value))]
        members = vars(value).items() if isinstance(value, type) else ()
        lines += [f"  .{key}" for key, member in members if isinstance(member, property)]
    return re.sub(r"(collections\.abc|typing|datetime|warren\.sdk\.\w+)\.", "", "\n".join(lines))


def _parameters(value: Any) -> list[str]:
    found = inspect.signature(value).parameters.values()
    return [f"{'*' if each.kind is each.KEYWORD_ONLY else ''}{each}" for each in found]


def test_the_names_and_signatures_are_stable() -> None:
    assert interface() == INTERFACE.strip()


def test_the_page_names_every_name_parameter_and_field() -> None:
    page = (DOCS / "extend/sdk.md").read_text()
    names = re.findall(r"^[ *.]*(\w+)", INTERFACE.strip(), re.M)

    assert [name for name in names if not re.search(rf"[`.(]{name}\b", page)] == []


def test_it_imports_only_the_dependencies_of_the_client() -> None:
    code = (
        "import sys; before = set(sys.modules); import warren.sdk; "
        "print(*{name.split('.')[0] for name in set(sys.modules) - before})"
    )
    output = subprocess.run([sys.executable, "-c", code], capture_output=True, check=True).stdout
    loaded = {name for name in output.decode().split() if not name.startswith(("_", "cython"))}

    of_grpc = {"grpc", "grpc_tools", "typing_extensions"}  # It loads the tools if they exist.

    assert loaded - sys.stdlib_module_names <= {
        "warren",
        "google",
        "yaml",
        "cryptography",
        *of_grpc,
    }


def test_the_documented_controller_is_the_example() -> None:
    example = Path(__file__).parents[3] / "examples/controllers/website_controller.py"

    assert BLOCKS[0] in example.read_text()


def test_the_documented_unit_tests_pass() -> None:
    variables: dict[str, Any] = {"__name__": "documented"}
    for block in BLOCKS:
        exec(compile(block, "extend/sdk.md", "exec"), variables)
    tests = [value for name, value in variables.items() if name.startswith("test_")]

    assert [test() for test in tests] == [None, None]


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"manifests": {"service": {}}}, "manifests.service: unknown key (did you mean services?)"),
        ({"manifests": [{"name": "web"}]}, "manifests: must be a mapping"),
        ({"manifests": {"services": {"web": {"replicas": "many"}}}}, "web.replicas: "),
        ({"data": {"at": object()}}, "data.at: "),
        ({"requeue_after": timedelta()}, "requeue_after: must be positive"),
    ],
)
def test_an_invalid_result_is_rejected_without_a_cluster(
    arguments: dict[str, Any], message: str
) -> None:
    with pytest.raises(InvalidInput, match=re.escape(message)):
        sdk.Result(**arguments)
