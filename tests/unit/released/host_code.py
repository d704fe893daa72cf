"""Prints what a file uses of the `warren` package that the importable package does not have.

Run it as a script, with the Python of an earlier release. A name is not reported if the file tests
for it with `hasattr`, or imports it in a `try` block that ignores the error.
"""

import ast
import importlib
import inspect
import json
import re
import sys
from pathlib import Path

import warren

CURRENT = Path(__file__).parents[3] / "agent" / "warren"
MISSING = object()


def functions_in(package):
    """Returns the names of all functions and methods."""
    sources = (path.read_text() for path in package.rglob("*.py"))
    return {name for source in sources for name in re.findall(r"def (\w+)\(", source)}


def load(module, name):
    try:
        value = getattr(importlib.import_module(module), name, MISSING)
        return importlib.import_module(f"{module}.{name}") if value is MISSING else value
    except ModuleNotFoundError:
        return MISSING


def guarded(nodes):
    for node in nodes:
        match node:
            case ast.Call(func=ast.Name(id="hasattr"), args=[_, ast.Constant(value=name)]):
                yield name
            case ast.Try(handlers=[ast.ExceptHandler(type=ast.Name(id="ImportError"), name=None)]):
                imports = (each for each in node.body if isinstance(each, ast.ImportFrom))
                yield from (alias.name for each in imports for alias in each.names)


def accepts(function, keyword):
    try:
        inspect.signature(function).bind_partial(**{keyword: None})
    except TypeError:
        return False
    return True


def lacking(path, new_functions):
    """Returns the names, the methods and the keyword arguments that the package lacks."""
    nodes = list(ast.walk(ast.parse(Path(path).read_text())))
    imports = {each.asname or each.name for each in nodes if isinstance(each, ast.alias)}
    imported = {
        alias.asname or alias.name: load(node.module, alias.name)
        for node in nodes
        if isinstance(node, ast.ImportFrom) and node.module.split(".")[0] == "warren"
        for alias in node.names
    }

    def value_of(node):
        if isinstance(node, ast.Attribute):
            return getattr(value_of(node.value), node.attr, MISSING)
        return imported.get(getattr(node, "id", ""), MISSING)

    found = {name for name, value in imported.items() if value is MISSING}
    for node in nodes:
        match node:
            case ast.Attribute(value=owner) if value_of(owner) is not MISSING:
                found |= {node.attr} if value_of(node) is MISSING else set()
            case ast.Call(func=func) if callable(called := value_of(func)):
                keywords = filter(None, (each.arg for each in node.keywords))
                found |= {f"{each}=" for each in keywords if not accepts(called, each)}
            case ast.Call(func=ast.Attribute(value=owner, attr=method)):
                # The type of the object is unknown, so only the method's name is compared.
                if getattr(owner, "id", "") not in imports:
                    found |= {method} & new_functions
    return sorted(found - set(guarded(nodes)))


if __name__ == "__main__":
    new = functions_in(CURRENT) - functions_in(Path(warren.__file__).parent)
    print(json.dumps({path: lacking(path, new) for path in sys.argv[1:]}))
