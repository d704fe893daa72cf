# Copyright (c) The Warren authors
# GNU General Public License v3.0+ (see LICENSES/GPL-3.0-or-later.txt or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Implements each kind of step that `warren_component` documents, except for units.

A step is a generator that yields each change before it makes it. The caller can therefore record
what must follow a change first, or stop at the first difference.
"""

from __future__ import annotations

import grp
import os
import pwd
import shutil
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files, bundle_parts
from ansible_collections.warren.core.plugins.module_utils.host import (
    apt,
    dpkg,
    environments,
    images,
    managed_files,
    packages,
    portable_runtime,
    registries,
    runtimes,
    system_users,
    versioned_directories,
)
from ansible_collections.warren.core.plugins.module_utils.host.managed_files import Change

Step = Mapping[str, Any]
UNIT_DIRECTORY = "/etc/systemd/system"
PART = "part.tar"
RUNTIME = "runtime.tar.gz"
APT_LOCK_TIMEOUT_S = 600
WORKER_IMPORTS = (
    "warren.worker.main",
    "cryptography.hazmat.primitives.serialization",
    "cryptography.x509",
    "pyroute2",
)
"""The worker, and the libraries that it imports at its start. The import writes their bytecode."""


class StepError(Exception):
    """Raised when a step fails. The message is for the user."""


@dataclass
class Run:
    """What the steps of one run share."""

    module: AnsibleModule
    act: bool
    installed_packages: list[dpkg.InstalledPackage]
    probing: bool = False
    """True if the run only has to find out quickly whether anything differs."""
    uploads: Path = Path("/nonexistent")
    """The directory with the files that `needs` has asked for."""
    part: Mapping[str, Any] | None = None
    """The manifest of the host's part of the bundle, if this run installs one."""
    part_is_pending: bool = False
    """True in check mode if the host does not have that part yet."""
    warnings: list[str] = field(default_factory=list)

    def bundled(self, directory: str, prefix: str) -> dict[str, Any]:
        """Returns the entries in one directory of the host's part of the bundle, by file name."""
        part = self.part or bundle_parts.stored(Path(directory))
        files = part["files"] if part["digest"] else {}
        return {Path(name).name: files[name] for name in files if name.startswith(prefix)}

    def warn(self, warning: str) -> None:
        if warning:
            self.warnings.append(warning)


def needs(steps: Sequence[Step]) -> dict[str, list[str]]:
    """Returns the uploads that the steps need. The part of the bundle lists its missing files."""
    found: dict[str, list[str]] = {}
    for step in steps:
        kind = step["kind"]
        if kind == "runtime" and not runtimes.installed_portable(Path(step[kind]["directory"])):
            found[RUNTIME] = []
        elif kind == "bundle" and (missing := _missing_files(step)):
            found[PART] = missing
        elif kind == "copy" and _checksum(Path(step[kind])) != step["sha256"]:
            found[step["sha256"]] = []
    return found


# ------------------------------------------------------------ programs


def runtime(run: Run, step: Step) -> Iterator[Change]:
    for name in portable_runtime.USERS:
        if not system_users.has_user(name):
            yield f"user {name}", "absent\n", "present\n"
            if run.act:
                system_users.add_user(run.module, name)
    before, after = runtimes.installed_portable(), step["runtime"]
    if before != after:
        yield "portable runtime", before, after
        if run.act:
            archive = run.uploads / RUNTIME
            sent = archive if archive.exists() else None
            run.warn(portable_runtime.install(after, sent, step["entry"]))


def bundle(run: Run, step: Step) -> Iterator[Change]:
    directory, part = Path(step["path"]), step["bundle"]
    before, missing = bundle_parts.stored(directory), _missing_files(step)
    run.part = part
    if before["digest"] == part["digest"] and not missing:
        return
    yield "bundle", "", "".join(f"{name}\n" for name in missing)
    run.part_is_pending = not run.act
    if run.act:
        with bundle_files.locked(versioned_directories.LOCK):
            archive = run.uploads / PART if missing else None
            bundle_parts.receive(directory, part, archive, manager=not step.get("worker_only"))


def _missing_files(step: Step) -> list[str]:
    manager = not step.get("worker_only")
    return bundle_parts.missing(Path(step["path"]), step["bundle"], manager=manager)


def install_packages(
    run: Run, steps: Sequence[Step], expect: Callable[[list[Step]], None]
) -> Iterator[tuple[Step, Change]]:
    """Installs the packages of all steps with one source in a single run of apt.

    Only apt knows whether it will change a package, so these changes are yielded afterward.
    Before that, `expect` is called with the steps whose packages may change.
    """
    directory, release = steps[0]["source"], steps[0]["release"]
    entries = run.bundled(directory, f"debs/{release}/") if directory else {}
    offered = {each["package"]: each["version"] for each in entries.values() if "package" in each}
    names = list(dict.fromkeys(name for step in steps for name in step["packages"]))
    changed = packages.missing(names, run.installed_packages, offered)
    for step in steps:
        for name in {*step["packages"]} & {*changed} if step.get("masked") else ():
            yield from ((step, change) for change in _mask(run, name))
    before = dpkg.find(changed, run.installed_packages)
    if changed and not (run.probing or (directory and run.part_is_pending)):
        expect([step for step in steps if {*step["packages"]} & {*changed}])
        required = {name for step in steps if "without" not in step for name in step["packages"]}
        optional = {
            name: step["without"] for step in steps for name in {*step["packages"]} - required
        }
        source = Path(directory, "debs", release) if directory else None
        deadline = time.monotonic() + APT_LOCK_TIMEOUT_S
        attempt = partial(packages.install, source=source, deadline=deadline, act=run.act)
        try:
            changed = packages.install_with_fallback(changed, optional, attempt, run.warn)
        except (apt.AptError, apt.RemovalRequired) as error:
            raise StepError(f"packages {', '.join(changed)}: {error}") from None
    if changed and run.act:
        run.installed_packages = dpkg.packages()
    for step in steps:
        for name in step["packages"]:
            if name in changed:
                old = before[name].version if name in before else "absent"
                yield step, (f"package {name}", f"{old}\n", f"{offered.get(name, 'present')}\n")


def _mask(run: Run, package: str) -> Iterator[Change]:
    """Keeps a new package from starting its daemon. An existing installation is left running."""
    unit = f"{UNIT_DIRECTORY}/{package}.service"
    if not os.path.lexists(unit) and not Path("/usr/sbin", package).exists():
        yield from managed_files.create_links({unit: os.devnull}, act=run.act)


def environment(run: Run, step: Step) -> Iterator[Change]:
    link, prefix = Path(step["environment"]), f"wheels/{step['release']}/"
    wheels = Path(step["source"], prefix) if step["source"] else None
    entries = run.bundled(step["source"], prefix) if wheels else {}
    for_managers = tuple(name for name in entries if entries[name].get("managers_only"))
    worker_only = step["worker_only"] and bool(for_managers or not wheels)
    recipe = environments.Recipe(
        package=environments.resolve_package_name(step["package"], wheels),
        wheels=wheels,
        pinned=step["pinned"],
        python=step["python"],
        use_index=step["use_index"],
        imports=(*WORKER_IMPORTS, *([] if worker_only else ["warren.manager.main"])),
        extra_packages=tuple(step["extra_packages"]),
        checksums={name: entry["sha256"] for name, entry in entries.items()},
        manager_wheels=for_managers,
        worker_only=worker_only,
        variables=step["variables"],
    )
    wanted = environments.directory_of(link, recipe)
    if environments.is_current(link, wanted):
        if environments.suffices(wanted, recipe):
            return
        yield "libraries of a manager", "absent\n", "present\n"
    else:
        environments.check_extra_packages(link, recipe, step["discard_packages"])
        before = link.resolve().name if link.exists() else "absent"
        yield "agent package", f"{before}\n", f"{wanted.name}\n"
    if run.act:
        run.warn(environments.install(link, recipe))


def import_images(run: Run, step: Step) -> Iterator[Change]:
    """Yields the images afterward, because nothing follows their import."""
    for name in images.import_images(run.module, step["images"], act=run.act):
        yield f"image {name}", "absent\n", "present\n"


# ------------------------------------------------------------ files


def file(run: Run, step: Step) -> Iterator[Change]:
    """Validates an unchanged file too, because the program that reads it may have changed."""
    name, content = step["file"], step["content"]
    check = "" if run.probing else step.get("check")
    if check and (error := managed_files.validation_error(Path(name), content, check)):
        raise StepError(f"{name} was not changed because validation failed: {error}")
    options = {"mode": step.get("mode", "0644"), "backup": step.get("backup", False)}
    yield from managed_files.write_files({"files": {name: content}, **options}, act=run.act)


def copy(run: Run, step: Step) -> Iterator[Change]:
    path, mode = Path(step["copy"]), int(step.get("mode", "0644"), 8)
    before = _checksum(path)
    is_own = before and path.stat().st_uid == os.geteuid()
    if is_own and (before, path.stat().st_mode & 0o7777) == (step["sha256"], mode):
        return
    yield str(path), f"{before or 'absent'}\n", f"{step['sha256']}\n"
    if run.act:
        source = path if before == step["sha256"] else run.uploads / step["sha256"]
        if _checksum(source) != step["sha256"]:
            raise StepError(f"{path} changed during the run: run the playbook again")
        managed_files.write(path, source.read_bytes(), mode)


def _checksum(path: Path) -> str:
    return bundle_files.sha256(path) if path.is_file() else ""


def link(run: Run, step: Step) -> Iterator[Change]:
    return managed_files.create_links({step["link"]: step["target"]}, act=run.act)


def absent(run: Run, step: Step) -> Iterator[Change]:
    options = {"absent": [step["absent"]], "follow": False, "swept": None}
    return managed_files.remove_paths(options, act=run.act)


def directory(run: Run, step: Step) -> Iterator[Change]:
    path, owner = Path(step["directory"]), step["owner"]
    before, after = _attributes(path), f"{owner}:{owner} 0755\n"
    if before != after:
        yield str(path), before, after
        if run.act:
            path.mkdir(parents=True, exist_ok=True)
            shutil.chown(path, owner, owner)
            path.chmod(0o755)


def _attributes(path: Path) -> str:
    try:
        status = path.stat()
        user, group = pwd.getpwuid(status.st_uid), grp.getgrgid(status.st_gid)
    except (FileNotFoundError, KeyError):
        return ""
    return f"{user.pw_name}:{group.gr_name} {status.st_mode & 0o7777:04o}\n"


def registry_files(run: Run, step: Step) -> Iterator[Change]:
    """Writes the files for the version of containerd that the run has installed."""
    package = dpkg.find(["containerd"], run.installed_packages).get("containerd")
    # In check mode, a bare host has no containerd, so the most common version is assumed.
    version = step["containerd"] or (package.version if package else "1.7")
    options = {
        "files": registries.registry_files(step["registries"], version, step["root"]),
        "swept": {"directory": step["root"], "mark": registries.HEADER},
        "mode": "0644",
        "backup": False,
        "absent": [],
    }
    yield from managed_files.write_files(options, act=run.act)
    yield from managed_files.remove_paths(options, act=run.act)


def script(run: Run, step: Step) -> Iterator[Change]:
    """Runs a script if what it creates is missing: a file, or a line in that file."""
    path = Path(step["creates"])
    is_done = path.exists() and (
        "line" not in step or step["line"] in path.read_text("utf-8", "replace").splitlines()
    )
    if is_done or ("requires" in step and not Path(step["requires"]).exists()):
        return
    yield step.get("line", str(path)), "absent\n", "present\n"
    if run.act:
        run_script(run.module, step["script"], step["variables"], step.get("content"))


def run_script(
    module: AnsibleModule, text: str, variables: Mapping[str, str], stdin: str | None = None
) -> None:
    code, _output, error = module.run_command(
        ["/bin/sh", "-ec", text],
        data=stdin,
        binary_data=True,
        environ_update=dict(variables),
        expand_user_and_vars=False,
    )
    if code:
        raise StepError(f"a script exited with code {code}: {error.strip() or text}")


IN_ORDER: dict[str, Callable[[Run, Step], Iterator[Change]]] = {
    "environment": environment,
    "file": file,
    "copy": copy,
    "link": link,
    "absent": absent,
    "directory": directory,
    "registries": registry_files,
    "script": script,
}
"""The kinds of steps that run in the order in which the roles list them."""
