"""Tests that code which runs with a host's own Python uses nothing newer than Python 3.9.

That is every module that does not import the `warren` package, with the module_utils that it
imports. The other tests run on Python 3.11, so only the additions of 3.10 and 3.11 can slip
through. The foreign host of the cluster scenario runs this code on a real Python 3.9.
"""

import ast
from collections.abc import Iterator
from pathlib import Path

import pytest

ROOT = Path(__file__).resolve().parents[3]
MODULE_UTILS = "ansible_collections.warren.core.plugins.module_utils"
ON_THE_CONTROL_NODE = ("warren_agent_wheel", "warren_bundle")

NEW_IMPORTS = {
    "asyncio": "Runner TaskGroup timeout",
    "contextlib": "aclosing chdir",
    "dataclasses": "KW_ONLY",
    "datetime": "UTC",
    "enum": "ReprEnum StrEnum member nonmember verify",
    "hashlib": "file_digest",
    "http": "HTTPMethod",
    "inspect": "get_annotations",
    "itertools": "pairwise",
    "locale": "getencoding",
    "operator": "call",
    "os": "eventfd login_tty splice",
    "platform": "freedesktop_os_release",
    "re": "NOFLAG",
    "sys": "exception orig_argv stdlib_module_names",
    "tomllib": "*",
    "types": "EllipsisType NoneType UnionType",
    "typing": "Concatenate LiteralString Never NotRequired ParamSpec Required Self TypeAlias "
    "TypeGuard TypeVarTuple Unpack assert_never assert_type",
}
NEW_BUILTINS = {"aiter", "anext", "BaseExceptionGroup", "EncodingWarning", "ExceptionGroup"}
NEW_METHODS = {"add_note", "bit_count", "hardlink_to"}
NEW_KEYWORDS = {
    "Popen": {"pipesize", "process_group"},
    "TemporaryDirectory": {"ignore_cleanup_errors"},
    "bisect": {"key"},
    "chmod": {"follow_symlinks"},
    "dataclass": {"kw_only", "match_args", "slots", "weakref_slot"},
    "field": {"kw_only"},
    "glob": {"dir_fd", "include_hidden", "root_dir"},
    "realpath": {"strict"},
    "rmtree": {"dir_fd"},
    "run": {"pipesize", "process_group"},
    "stat": {"follow_symlinks"},
    "write_text": {"newline"},
    "zip": {"strict"},
}
OLD_CALLS = {"os.chmod", "os.stat"}
"""These have always had `follow_symlinks`, unlike the methods of `Path`."""
BUILTIN_TYPES = {"None", "bool", "bytes", "dict", "float", "int", "list", "set", "str", "tuple"}


def imports(tree: ast.AST) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (f"{node.module}.{alias.name}" for alias in node.names)


def host_files() -> set[Path]:
    """Returns the modules, module_utils and scripts that run with a host's own Python."""
    imported = {
        path: set(imports(ast.parse(path.read_text())))
        for path in ROOT.glob("plugins/module*/**/*.py")
    }

    def with_module_utils(path: Path, found: set[Path]) -> set[Path]:
        if path not in found:
            found.add(path)
            for name in imported[path]:
                if name.startswith(MODULE_UTILS):
                    named = ROOT.joinpath(*name.split(".")[3:]).with_suffix(".py")
                    module = named if named.exists() else named.parent.with_suffix(".py")
                    with_module_utils(module, found)
        return found

    files = {
        path
        for path in ROOT.glob("roles/*/files/*")
        if path.is_file() and path.read_bytes().startswith(b"#!/usr/bin/python3")
    }
    # The role gives this script the Python of the node's runtime.
    files.remove(ROOT / "roles/containerd/files/check-containerd-config")
    for module in ROOT.glob("plugins/modules/*.py"):
        used = with_module_utils(module, set())
        packages = {name.split(".")[0] for path in used for name in imported[path]}
        if "warren" not in packages and module.stem not in ON_THE_CONTROL_NODE:
            files |= used
    return files


def too_new(source: str) -> list[str]:
    """Returns the constructs of the source that fail on Python 3.9."""
    try:
        tree = ast.parse(source, feature_version=(3, 9))
    except SyntaxError as error:
        return [error.msg]
    names = set(imports(tree))
    postponed = set(annotation_nodes(tree)) if "__future__.annotations" in names else set()
    nodes = [node for node in ast.walk(tree) if node not in postponed]
    return [
        *(name for name in sorted(names) if is_new_import(name)),
        *(ast.unparse(node) for node in nodes if is_new(node)),
    ]


def annotation_nodes(tree: ast.AST) -> Iterator[ast.AST]:
    for node in ast.walk(tree):
        for key in ("annotation", "returns"):
            if annotation := getattr(node, key, None):
                yield from ast.walk(annotation)


def is_new_import(name: str) -> bool:
    module, _, member = name.partition(".")
    return bool({"*", member} & set(NEW_IMPORTS.get(module, "").split()))


def is_new(node: ast.AST) -> bool:
    match node:
        case ast.Name(id=name):
            return name in NEW_BUILTINS
        case ast.Attribute(attr=name):
            return name in NEW_METHODS or is_new_import(ast.unparse(node))
        case ast.Call(func=function, keywords=keywords) if ast.unparse(function) not in OLD_CALLS:
            new = NEW_KEYWORDS.get(ast.unparse(function).rpartition(".")[2], set())
            return any(keyword.arg in new for keyword in keywords)
        case ast.BinOp(op=ast.BitOr(), left=left, right=right):
            return is_type(left) or is_type(right)
    return False


def is_type(node: ast.expr) -> bool:
    name = ast.unparse(node.value if isinstance(node, ast.Subscript) else node)
    is_class = name.isidentifier() and name[0].isupper() and not name.isupper()
    return name in BUILTIN_TYPES or is_class


def test_code_for_hosts_runs_on_python_3_9() -> None:
    files = {str(path.relative_to(ROOT)): path for path in host_files()}

    found = {name: new for name, path in files.items() if (new := too_new(path.read_text()))}

    assert {"plugins/modules/warren_units.py", "plugins/module_utils/host/programs.py"} <= set(
        files
    )
    assert found == {}


@pytest.mark.parametrize(
    "source",
    [
        "import tomllib",
        "from itertools import pairwise",
        "platform.freedesktop_os_release()",
        "zip(a, b, strict=True)",
        "@dataclass(frozen=True, slots=True)\nclass Row: pass",
        "match x:\n case 1: pass",
        "def read() -> str | None: pass",
        "from __future__ import annotations\nChange = tuple[str, str] | None",
        "isinstance(error, OSError | ValueError)",
    ],
)
def test_newer_constructs_are_found(source: str) -> None:
    assert len(too_new(source)) == 1


def test_unions_in_postponed_annotations_and_of_values_are_allowed() -> None:
    source = "from __future__ import annotations\ndef f(a: str | None): return b | {1: 2} | FLAG"

    assert too_new(source) == []
