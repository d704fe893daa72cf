# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements warren_component, which turns a role's steps into those that a host applies."""

from __future__ import annotations

import json
import os
from collections.abc import Callable, Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any

from ansible.errors import AnsibleActionFail
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible.plugins.action import ActionBase
from ansible.template import trust_as_template
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    component_steps,
    components,
    portable_runtime,
    registries,
)

Step = dict[str, Any]
OPTIONS = {
    "runtime": "update",
    "bundle": "path worker_only",
    "programs": "release path",
    "packages": "from_host masked without",
    "environment": "package pinned use_index extra_packages discard_packages worker_only",
    "file": "template content mode check backup",
    "copy": "mode",
    "link": "target",
    "absent": "",
    "directory": "owner",
    "registries": "root",
    "script": "creates line requires template",
    "images": "into",
    "unit": "started",
    "warning": "",
    "refusal": "",
}
"""The options of each kind of step, besides its condition and its follow-ups."""
SETTINGS = trust_as_template("[warren_bundle, warren_bundle_host_dir]")


class ActionModule(ActionBase):  # type: ignore[misc]
    _supports_check_mode = True
    _supports_async = False
    _requires_connection = False

    def run(
        self, tmp: str | None = None, task_vars: dict[str, Any] | None = None
    ) -> dict[str, Any]:
        result = super().run(tmp, task_vars)
        variables = task_vars or {}
        if entry_point := self._task.args.get("validate"):
            self._validate(entry_point, variables)
        facts = variables["ansible_facts"]
        bundle, directory = self._templar.evaluate_expression(SETTINGS)
        describer = Describer(facts, bundle, directory, self._loader.get_real_file)
        try:
            steps = [
                each
                for step in selected(self._task.args["steps"], {})
                for each in describer.for_host(self._rendered(step, variables))
            ]
        except (bundle_files.BundleError, registries.RegistryError, OSError) as error:
            raise AnsibleActionFail(str(error)) from None
        for warning in describer.warnings:
            self._display.warning(f"{variables['inventory_hostname']}: {warning}")
        if describer.runtime != facts.get("warren_portable_runtime", {}):
            # The templates of the other components name the runtime that the host will have.
            result["ansible_facts"] = {"warren_portable_runtime": describer.runtime}
        return {
            **result,
            "changed": False,
            "name": self._task.args["name"],
            "steps": json.dumps(steps),
            "digest": bundle_files.digest_of(steps),
            "sources": describer.sources,
            "_ansible_verbose_override": True,
        }

    def _validate(self, entry_point: str, variables: Mapping[str, Any]) -> None:
        specs = self._loader.load_from_file(f"{variables['role_path']}/meta/argument_specs.yml")
        options = specs["argument_specs"][entry_point]["options"]
        given = {name: variables[name] for name in options if name in variables}
        validator = ArgumentSpecValidator({name: options[name] for name in given})
        if errors := validator.validate(self._templar.template(given)).error_messages:
            raise AnsibleActionFail("; ".join(errors))

    def _rendered(self, step: Step, variables: Mapping[str, Any]) -> Step:
        """Does without the lookup `template`, which makes a deep copy of all variables."""
        if "template" in step:
            directory = Path(variables["role_path"], "templates")
            text = trust_as_template((directory / step.pop("template")).read_text("utf-8"))
            templar = self._templar.copy_with_new_env(
                searchpath=[str(directory)],
                available_variables={"ansible_managed": "Ansible managed", **variables},
            )
            step["content"] = templar.template(text, escape_backslashes=False)
        return step


def selected(steps: Iterable[Mapping[str, Any]], inherited: Mapping[str, Any]) -> Iterator[Step]:
    """Yields the steps whose conditions hold, each with its `kind`."""
    for step in steps:
        if not step.get("when", True):
            continue
        own = {**inherited, **{key: step[key] for key in step if key not in ("when", "steps")}}
        if "steps" in step:
            yield from selected(step["steps"], own)
            continue
        kind = next(iter(step), "")
        if kind not in OPTIONS:
            raise AnsibleActionFail(f"steps: {kind} is not one of {', '.join(OPTIONS)}")
        if unknown := own.keys() - {kind, *OPTIONS[kind].split(), *components.FOLLOW_UPS}:
            raise AnsibleActionFail(f"steps: {kind} has no option {', '.join(sorted(unknown))}")
        yield {**own, "kind": kind}


class Describer:
    """Completes steps with the host's facts and with the files of the control node."""

    def __init__(
        self, facts: Mapping[str, Any], bundle: str, directory: str, decrypted: Callable[[str], str]
    ) -> None:
        self._decrypted = decrypted
        self._host = facts["warren_host"]
        self._is_portable = self._host["runtime"]["name"] == "portable"
        self._part = {
            "source": directory if bundle or self._is_portable else "",
            "release": self._host["runtime"]["bundle_release"],
        }
        self.runtime = facts.get("warren_portable_runtime", {})
        self.sources: dict[str, str] = {}
        self.warnings: list[str] = []

    def for_host(self, step: Step) -> list[Step]:
        """Returns the steps that the host applies for one step of a role."""
        kind, variables = step["kind"], self._host["runtime"]["environment"]
        match kind:
            case "runtime" | "bundle":
                return [self._from_bundle(step)]
            case "programs":
                bundle = Path(os.path.expandvars(step.pop(kind))).expanduser()
                found = bundle_files.programs(bundle, step["release"], self._host["architecture"])
                return self.for_host({**step, "kind": "copy", "copy": {step["path"]: str(found)}})
            case "packages" if step.get("from_host"):
                return [{**step, "source": "", "release": ""}]
            case "packages":
                return [] if self._is_portable else [{**step, **self._part}]
            case "environment":
                # The path contains the runtime's ID, so a new runtime gets a new environment.
                python = f"{self.runtime['directory']}/bin/python3" if self._is_portable else ""
                return [{**step, **self._part, "python": python, "variables": variables}]
            case "file" | "absent" | "unit" if not isinstance(step[kind], str):
                return [{**step, kind: path} for path in step[kind]]
            case "copy":
                return [
                    {**step, kind: to, "sha256": self._offer(of)} for to, of in step[kind].items()
                ]
            case "registries":
                registries.registry_files(step[kind])
                version = self.runtime["versions"]["containerd"] if self._is_portable else ""
                return [{**step, "containerd": version}]
            case "script":
                return [{**step, "variables": variables}]
            case "warning":
                self.warnings.append(step[kind])
                return []
            case "refusal":
                raise AnsibleActionFail(step[kind])
        return [step]

    def _from_bundle(self, step: Step) -> Step:
        bundle = Path(os.path.expandvars(step[step["kind"]])).expanduser().resolve()
        manifest = bundle_files.load_manifest(bundle)
        part = bundle_files.part(manifest, self._part["release"], self._host["architecture"])
        if step["kind"] == "bundle":
            self.sources[component_steps.PART] = str(bundle / part["prefix"])
            return {**step, "bundle": part}
        name = part["prefix"] + bundle_files.RUNTIME
        entry = manifest["files"][name]
        self.sources[component_steps.RUNTIME] = str(bundle / name)
        self.runtime = portable_runtime.desired(
            self.runtime, entry["runtime"], update=step["update"]
        )
        checksum = {key: entry[key] for key in ("sha256", "size")}
        return {"kind": "runtime", "runtime": self.runtime, "entry": checksum}

    def _offer(self, source: str) -> str:
        """Returns the checksum by which the host asks for a file of the control node."""
        path = Path(source).expanduser().resolve()
        checksum = bundle_files.sha256(Path(self._decrypted(str(path))))
        self.sources[checksum] = str(path)
        return checksum
