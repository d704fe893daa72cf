"""Renders the files of an inventory, and adds to existing ones without changing any of their lines.

An edit is accepted only if the result parses to the old content plus the additions. Otherwise, the
functions return None, and the caller puts the additions in a new file.
"""

import textwrap
from collections.abc import Mapping
from typing import Any

import yaml

from warren.installer.plans import EDGES, MANAGERS, WORKERS, Additions, Variables

HOSTS_HEADER = """\
---
# The hosts of a Warren cluster. You can edit this Ansible inventory: `warren init` only adds to it.
# To apply a change, run `warren init` again, or the playbook warren.core.site.
"""
VARIABLES_HEADER = """\
---
# The settings of the cluster. Warren's docs/reference/roles.md lists all variables and their
# defaults.

# Some Compose files need more access to a node. Allow only what yours need.
# warren_bind_paths: [/srv]
# warren_allow_host_network: true
# warren_allow_capabilities: [NET_ADMIN]
# warren_allow_devices: [/dev/dri]

# The port of the dashboard and the REST API on the managers.
# warren_gateway_port: 7442
"""
_COMMENTS = {
    WORKERS: "Workers run containers. A host's name here is the name of its node.",
    MANAGERS: "Managers replicate the cluster state. Use 1, 3 or 5 of them.",
    EDGES: "Ingress nodes serve routes on ports 80 and 443. Point your DNS records at them.",
    "warren_cluster_name": "The name of the cluster, and of its context on the control node.",
    "warren_acme_email": "The account for HTTPS certificates. Setting it accepts the CA's terms.",
    "ansible_pipelining": "Pipelining makes the playbooks faster.",
    "ansible_python_interpreter": "Ansible finds each host's Python without a warning.",
}


class _Dumper(yaml.SafeDumper):
    """Writes a host without variables as `name:`, and multi-line text as a block."""

    def ignore_aliases(self, _data: Any) -> bool:
        return True

    def represent_scalar(self, tag: str, value: Any, style: str | None = None) -> yaml.ScalarNode:
        text = "" if tag.endswith(":null") else value
        return super().represent_scalar(tag, text, "|" if "\n" in text else style)


class _Loader(yaml.SafeLoader):
    """Accepts Ansible's tags, such as `!vault` and `!unsafe`."""


_Loader.add_multi_constructor("!", lambda _, tag, node: (tag, str(node.value)))


def standalone(additions: Additions) -> str:
    """Returns an inventory file that has only the additions."""
    groups: dict[str, Any] = {name: {"hosts": dict(of)} for name, of in additions.groups.items()}
    if additions.variables:
        groups["all"] = {"vars": dict(additions.variables)}
    return HOSTS_HEADER + _entries(groups)


def with_variables(text: str, variables: Variables) -> str | None:
    """Returns a variables file with the variables appended."""
    try:
        return _verified(_appended(text, _entries(variables)), {**_load(text), **variables})
    except (yaml.YAMLError, TypeError):
        return None


def with_hosts(text: str, groups: Mapping[str, Mapping[str, Variables | None]]) -> str | None:
    """Returns a YAML inventory with the hosts at the end of their top-level groups."""
    try:
        expected = dict(_load(text))
        for group, hosts in groups.items():
            text = _with_members(text, group, dict(hosts))
            before = expected.get(group, {})
            expected[group] = {**before, "hosts": {**before.get("hosts", {}), **hosts}}
        return _verified(text, expected)
    except (yaml.YAMLError, LookupError, TypeError, ValueError, AttributeError):
        return None  # The file has another structure, such as a group with only children.


def _with_members(text: str, group: str, hosts: dict[str, Variables | None]) -> str:
    groups = _children(yaml.compose(text, _Loader))
    if group not in groups:
        return _appended(text, _entries({group: {"hosts": hosts}}))
    last_host = _children(groups[group])["hosts"].value[-1][0].start_mark
    lines = _appended(text, "").splitlines(keepends=True)
    end = last_host.line + 1
    for number, line in enumerate(lines[end:], end + 1):
        if line[: last_host.column + 1].strip() and not line.lstrip().startswith("#"):
            break
        if line.strip() and not line[: last_host.column + 1].strip():
            end = number
    added = textwrap.indent(_dump(hosts), " " * last_host.column)
    return _appended("".join(lines[:end]), added) + "".join(lines[end:])


def _children(node: Any) -> dict[str, Any]:
    """Returns the values of a mapping node by key. An empty document has none."""
    return {key.value: value for key, value in node.value} if node else {}


def _appended(text: str, more: str) -> str:
    newline = "\r\n" if "\r\n" in text else "\n"
    return text + newline * (not text.endswith("\n")) + more.replace("\n", newline)


def _entries(values: Mapping[str, Any]) -> str:
    return "".join(
        "\n" + (f"# {_COMMENTS[name]}\n" if name in _COMMENTS else "") + _dump({name: value})
        for name, value in values.items()
    )


def _dump(data: Mapping[str, Any]) -> str:
    return yaml.dump(data, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)


def _load(text: str) -> Any:
    return yaml.load(text, _Loader) or {}


def _verified(text: str, expected: Mapping[str, Any]) -> str | None:
    return text if _load(text) == expected else None
