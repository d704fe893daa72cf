"""Tests that the code for the control node works with the package alone, without its extras."""

import ast
import re
import subprocess
import sys
import tomllib
from importlib.metadata import packages_distributions
from pathlib import Path

ROOT = Path(__file__).parents[2]
PACKAGES = ("cli", "client", "compose", "installer", "reports", "sdk")
HOSTS_ONLY = ("warren_mesh.py", "warren_recovery.py")


def extra_modules() -> list[str]:
    project = tomllib.loads((ROOT / "agent/pyproject.toml").read_text())["project"]
    listed = (each for extra in project["optional-dependencies"].values() for each in extra)
    extras = {re.split(r"[^\w-]", each)[0].replace("_", "-").lower() for each in listed}
    extras.remove(project["name"])
    return [
        module
        for module, distributions in packages_distributions().items()
        if extras & {each.replace("_", "-").lower() for each in distributions}
    ]


def import_statements() -> list[str]:
    """Returns the imports from Warren, including those inside functions."""
    directories = (ROOT / "plugins", *(ROOT / "agent/warren" / each for each in PACKAGES))
    paths = (path for each in directories for path in each.rglob("*.py"))
    trees = (ast.parse(path.read_text()) for path in paths if path.name not in HOSTS_ONLY)
    imports = (node for tree in trees for node in ast.walk(tree) if type(node) is ast.ImportFrom)
    return sorted({ast.unparse(each) for each in imports if str(each.module).startswith("warren")})


def test_no_command_or_module_needs_the_libraries_of_the_daemons() -> None:
    absent, statements = extra_modules(), import_statements()
    program = "\n".join(("import sys", f"sys.modules |= dict.fromkeys({absent})", *statements))

    done = subprocess.run([sys.executable], input=program, capture_output=True, text=True)

    assert "cronsim" in absent
    assert (done.returncode, done.stderr) == (0, "")
