# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Applies the components that the roles describe to a host.

Nothing is restarted until all programs and files are in place and have passed their checks. A
follow-up is recorded before its cause, so a run after a failure finishes the work.
"""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from pathlib import Path

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    component_steps,
    dpkg,
    environments,
    images,
    managed_files,
    portable_runtime,
    selinux,
    units,
)
from ansible_collections.warren.core.plugins.module_utils.host.component_record import Record
from ansible_collections.warren.core.plugins.module_utils.host.component_steps import (
    UNIT_DIRECTORY,
    Run,
    Step,
    StepError,
)
from ansible_collections.warren.core.plugins.module_utils.host.managed_files import Change

NODE_FILE = Path("/var/lib/warren/node.json")
ERRORS = (
    *(StepError, OSError, bundle_files.BundleError, images.ImageError),
    *(environments.InstallError, portable_runtime.InstallError),
)
"""The exceptions whose message is for the user."""
FOLLOW_UPS = ("run", "restart", "reload", "outdates")
"""The options of a step that say what must follow its change, in the order in which they do."""
DAEMON_RELOAD = "daemon-reload"


def current(module: AnsibleModule, packages: list[dpkg.InstalledPackage]) -> list[str]:
    """Returns the digests of the recorded components, if applying them would change nothing."""
    run = Run(module, act=False, installed_packages=packages, probing=True)
    applied = Record(writable=False).applied
    installation = Installation(run, {name: each["steps"] for name, each in applied.items()})
    # A new version of a program must check its configuration again.
    if installation.description() != applied or any(installation.changes()) or run.warnings:
        return []
    return [bundle_files.digest_of(each["steps"]) for each in applied.values()]


class Installation:
    """One run over some components. Any other component of the host is left as it is."""

    def __init__(self, run: Run, components: Mapping[str, Sequence[Step]]) -> None:
        self._run = run
        self._components = components
        self._steps = [{**step, "of": name} for name in components for step in components[name]]
        self._record = Record(writable=run.act)
        self._running: set[str] = set()
        self.outdated: list[str] = []
        """The units that the playbook must restart, once `changes` has ended."""

    def changes(self) -> Iterator[tuple[str, Change]]:
        """Applies the components, and yields each change with the name of its component."""
        for name in dict.fromkeys(each[0] for each in self._record.pending(self._components)):
            yield name, ("the rest of an interrupted run", "", "")
        for step, change in self._install():
            if change[0].startswith(UNIT_DIRECTORY):
                self._record.add(step["of"], DAEMON_RELOAD, "")
            for follow_up in _follow_ups(step):
                self._record.add(*follow_up)
            yield step["of"], change
        yield from self._activate()
        for step in self._of_kind("images"):
            if self._run.act or step["into"] in self._running:
                for change in component_steps.import_images(self._run, step):
                    yield step["of"], change
        self._record.update(self.description())

    def description(self) -> dict[str, object]:
        """Returns what the record says about the components after they have been applied."""
        described: dict[str, object] = {}
        for name, steps in self._components.items():
            names = [each for step in steps for each in step.get("packages", ())]
            found = dpkg.find(names, self._run.installed_packages)
            versions = {package: found[package].version for package in found}
            described[name] = {"steps": steps, "packages": versions}
        return described

    def _of_kind(self, kind: str) -> list[Step]:
        return [step for step in self._steps if step["kind"] == kind]

    # ------------------------------------------------------------ programs and files

    def _install(self) -> Iterator[tuple[Step, Change]]:
        run = self._run
        for step in self._of_kind("runtime"):
            yield from _of(step, component_steps.runtime(run, step))
        for step in self._of_kind("bundle"):
            yield from _of(step, component_steps.bundle(run, step))
        for source in dict.fromkeys(step["source"] for step in self._of_kind("packages")):
            steps = [step for step in self._of_kind("packages") if step["source"] == source]
            yield from component_steps.install_packages(run, steps, self._expect)
            self._expect([])
        for step in self._steps:
            if apply := component_steps.IN_ORDER.get(step["kind"]):
                yield from _of(step, self._labeled(apply(run, step)))
            elif step["kind"] == "images" and run.act and self._runs_tasks(step["into"]):
                # Containerd needs its sandbox image before the configuration names it.
                yield from _of(step, component_steps.import_images(run, step))

    def _expect(self, steps: list[Step]) -> None:
        self._record.expect([each for step in steps for each in _follow_ups(step)])

    def _labeled(self, changes: Iterator[Change]) -> Iterator[Change]:
        """Gives the changed paths and their new directories their SELinux labels."""
        paths = []
        for change in changes:
            if change[0].startswith("/"):
                paths += [*managed_files.missing_parents([change[0]]), change[0]]
            yield change
        if self._run.act:
            self._run.warn(selinux.relabel(filter(os.path.lexists, paths)))

    def _runs_tasks(self, unit: str) -> bool:
        states = units.unit_states(self._run.module, [unit] if NODE_FILE.exists() else [])
        return any(state["ActiveState"] == "active" for state in states.values())

    # ------------------------------------------------------------ units and follow-ups

    def _activate(self) -> Iterator[tuple[str, Change]]:
        wanted = {step["unit"]: step for step in self._of_kind("unit")}
        outdatable = {unit: step for step in self._steps for unit in step.get("outdates", ())}
        pending = self._record.pending(self._components)
        affected = [subject for _name, verb, subject in pending if verb in ("restart", "reload")]
        states = units.unit_states(self._run.module, sorted({*wanted, *outdatable, *affected}))
        self._running = {unit for unit in states if states[unit]["ActiveState"] in units.RUNNING}
        self._run.warnings += units.warnings(states)
        disabled = [unit for unit in wanted if states[unit].get("UnitFileState") != "enabled"]
        for unit in disabled:
            self._record.add(wanted[unit]["of"], DAEMON_RELOAD, "")
            yield wanted[unit]["of"], (f"enable {unit}", "disabled\n", "enabled\n")
        if disabled:
            self._systemctl("enable", "--no-reload", *disabled)
        yield from self._follow_up()
        for _name, unit in self._due("outdates"):
            if unit in self._running:
                self._record.outdate(unit, states[unit]["InvocationID"])
        for unit in sorted(self._running & outdatable.keys()):
            if self._record.outdated.get(unit) == states[unit]["InvocationID"]:
                self.outdated.append(unit)
                yield outdatable[unit]["of"], (f"restart {unit}", "", "")
        for unit, step in wanted.items():
            started = step.get("started", True)
            starts = NODE_FILE.exists() if started == "on a node" else started
            if starts and unit not in self._running:
                yield step["of"], (f"start {unit}", "stopped\n", "running\n")
                self._control("start", unit)

    def _follow_up(self) -> Iterator[tuple[str, Change]]:
        for _each in self._due(DAEMON_RELOAD):
            self._systemctl(DAEMON_RELOAD)
        for _name, script in self._due("run"):
            if self._run.act:
                component_steps.run_script(self._run.module, script, {})
        for verb, command in (("restart", "restart"), ("reload", "reload-or-restart")):
            for name, unit in self._due(verb):
                if unit in self._running:
                    yield name, (f"{verb} {unit}", "", "")
                    self._control(command, unit)

    def _due(self, verb: str) -> Iterator[tuple[str, str]]:
        """Yields each follow-up once, and forgets it when the caller asks for the next."""
        while pending := self._record.pending(self._components, verb):
            name, _verb, subject = pending[0]
            yield name, subject
            self._record.remove(verb, subject)

    def _systemctl(self, *arguments: str) -> None:
        if self._run.act:
            code, _out, error = self._run.module.run_command(["systemctl", "--quiet", *arguments])
            if code:
                raise StepError(f"systemctl {' '.join(arguments)}: {error.strip()}")

    def _control(self, verb: str, unit: str) -> None:
        if self._run.act and (problem := units.failure(self._run.module, verb, unit)):
            raise StepError(problem)


def _follow_ups(step: Step) -> Iterator[tuple[str, str, str]]:
    for verb in filter(step.get, FOLLOW_UPS):
        for subject in [step[verb]] if isinstance(step[verb], str) else step[verb]:
            yield step["of"], verb, subject


def _of(step: Step, changes: Iterable[Change]) -> Iterator[tuple[Step, Change]]:
    return ((step, change) for change in changes)
