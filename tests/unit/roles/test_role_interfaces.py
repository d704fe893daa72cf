"""Tests role conventions that ansible-lint does not check: variable names and descriptions."""

import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.warren.core.plugins.module_utils.host import runtimes
from warren.config import Config

ROLES = Path(__file__).resolve().parents[3] / "roles"
NAMES = sorted(path.name for path in ROLES.iterdir() if path.is_dir())


def load(path: Path) -> Any:
    return yaml.safe_load(path.read_text()) if path.exists() else None


def described(role: str) -> dict[str, Any]:
    specs = load(ROLES / role / "meta/argument_specs.yml")["argument_specs"]
    return {name: option for spec in specs.values() for name, option in spec["options"].items()}


@pytest.mark.parametrize("role", NAMES)
def test_every_variable_of_a_role_is_described_and_has_the_described_default(role: str) -> None:
    options = described(role)
    promised = {name: option["default"] for name, option in options.items() if "default" in option}
    defaults = load(ROLES / role / "defaults/main.yml")

    own = {name: value for name, value in defaults.items() if name in options}

    assert set(defaults) - set(options) <= {"warren_node_name"}
    assert {name: tidy(value) for name, value in own.items()} == {
        name: tidy(value) for name, value in promised.items()
    }


@pytest.mark.parametrize("role", NAMES)
def test_public_names_start_with_warren_and_private_ones_with_the_role(role: str) -> None:
    public = load(ROLES / role / "defaults/main.yml")
    inner = load(ROLES / role / "vars/main.yml") or {}
    tasks = "\n".join(path.read_text() for path in (ROLES / role / "tasks").glob("*.yml"))
    registered = re.findall(r"register: (\S+)", tasks)

    assert [name for name in public if not name.startswith("warren_")] == []
    assert [name for name in (*inner, *registered) if not name.startswith(f"__{role}_")] == []


def test_a_variable_that_roles_share_has_the_same_default_in_all_of_them() -> None:
    found: dict[str, set[str]] = {}
    for role in NAMES:
        for name, value in load(ROLES / role / "defaults/main.yml").items():
            found.setdefault(name, set()).add(str(tidy(value)))

    assert {name: values for name, values in found.items() if len(values) > 1} == {}


def test_every_module_of_the_api_is_in_the_action_group() -> None:
    root = ROLES.parent
    group = load(root / "meta/runtime.yml")["action_groups"]["warren"]
    ours = {
        path.stem
        for path in (root / "plugins/modules").glob("*.py")
        if "warren.core.connection" in path.read_text()
    }

    assert set(group) == ours
    assert [name for name in group if not (root / f"plugins/action/{name}.py").exists()] == []


def test_containerd_reads_only_the_cni_directory_that_the_agent_writes() -> None:
    read = load(ROLES / "containerd/vars/main.yml")["__containerd_cni_dir"]
    written = load(ROLES / "agent/vars/main.yml")["__agent_config"]["cni_config_dir"]
    template = (ROLES / "containerd/templates/config.toml.j2").read_text()

    assert (read, written) == ("/etc/cni/warren", "/etc/cni/warren")
    assert set(re.findall("conf_dir = .*", template)) == {'conf_dir = "{{ __containerd_cni_dir }}"'}


def test_the_worker_reads_the_registry_directory_that_containerd_reads() -> None:
    told = load(ROLES / "agent/vars/main.yml")["__agent_config"]["registry_config_dir"]
    template = (ROLES / "containerd/templates/config.toml.j2").read_text()

    paths = set(re.findall('config_path = "(.*)"', template))

    assert told == "{{ __agent_runtime.registry_dir }}"
    assert paths == {"{{ __containerd_runtime.registry_dir }}"}


def test_the_defaults_of_the_agent_are_those_of_the_system_runtime() -> None:
    system, config = runtimes.TABLE["system"], Config()

    assert str(config.registry_config_dir) == system["registry_dir"]
    assert config.runtime_endpoint == f"unix://{system['containerd_socket']}"
    assert (str(config.dns_dir), config.edge_user) == (system["dns_dir"], system["edge_user"])


def tidy(value: Any) -> Any:
    """Strips a string, because folded YAML text may end in a newline."""
    return value.strip() if isinstance(value, str) else value


@pytest.mark.parametrize("role", NAMES)
def test_every_variable_is_in_the_documentation(role: str) -> None:
    text = (ROLES.parent / "docs/reference/roles.md").read_text()

    assert [name for name in described(role) if f"`{name}`" not in text] == []


@pytest.mark.parametrize("role", NAMES)
def test_lists_and_mappings_may_be_strings(role: str) -> None:
    """Surveys and `-e name=value` pass strings.

    Ansible validates them against the argument spec before the role can parse them.
    """
    sources = " ".join(path.read_text() for path in (ROLES / role).glob("*/*.yml"))
    lookups = re.findall(r"lookup\('warren\.core\.answers',([^)]*)\)", sources)
    read = set(re.findall(r"(warren_\w+)=", " ".join(lookups)))
    options = described(role)
    defaults = {name: option.get("default") for name, option in options.items()}
    several = {name for name, value in defaults.items() if isinstance(value, list | dict)}

    found = ArgumentSpecValidator(options).validate(dict.fromkeys(read, "web: {zone: north}"))

    assert found.error_messages == []
    assert several <= read


@pytest.mark.parametrize("role", sorted({*NAMES} - {"mesh", "reset", "store"}))
def test_a_role_that_reads_host_facts_gathers_them_without_the_preflight_role(role: str) -> None:
    """`mesh` and `reset` always gather the facts, and `store` has a default for its only one."""
    tasks = [task for path in (ROLES / role).glob("tasks/*.yml") for task in load(path)]
    reads = any("warren_host" in path.read_text() for path in (ROLES / role).glob("*/*.yml"))

    conditions = [task.get("when") for task in tasks if "warren.core.warren_preflight" in task]

    assert ("__preflight_answer is not defined" in conditions) == reads
