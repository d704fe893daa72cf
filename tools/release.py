#!/usr/bin/env python3
"""Builds the release artifacts into dist/ for `make release`.

They are the collection, the Python packages, the CLI's Debian packages, the Homebrew formula, the
release notes, checksums and, on request, the portable bundles. The release workflow signs and
publishes them.
"""

import argparse
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

import yaml

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT), str(ROOT / "collections")]

from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files, bundle_wheels  # noqa: E402

from tools import command_deb, homebrew_formula, links, release_bundles  # noqa: E402

DIST = ROOT / "dist"


def main() -> int:
    parser = argparse.ArgumentParser(description="Build a release into dist/.")
    parser.add_argument("--tag", default="", help="fail unless this tag matches the version")
    parser.add_argument("--only", choices=("collection", "bundles"), help="build only this part")
    parser.add_argument("--bundles", action="store_true", help="also build the portable bundles")
    parser.add_argument(
        "--published",
        type=Path,
        metavar="DIRECTORY",
        help="with --only bundles: write nothing if the package lists in it are current",
    )
    arguments = parser.parse_args()
    if arguments.published and arguments.only != "bundles":
        parser.error("--published requires --only bundles")
    place = DIST / "release"
    if arguments.published and arguments.published.resolve().is_relative_to(place):
        parser.error(f"--published: the build deletes {place}, so copy the lists elsewhere")
    try:
        version = version_of(ROOT, arguments.tag)
        shutil.rmtree(place, ignore_errors=True)
        place.mkdir(parents=True)
        _build(arguments, version, place)
    except (bundle_files.BundleError, ValueError) as error:
        print(f"release: {error}", file=sys.stderr)
        return 1
    files = sorted(path for path in place.iterdir() if path.name != "notes.md")
    if not files:
        print("release: the published bundles have Debian's current packages")
        return 0
    sums = [f"{bundle_files.sha256(path)}  {path.name}\n" for path in files]
    (place / "SHA256SUMS").write_text("".join(sums))
    print(*(str(path.relative_to(ROOT)) for path in sorted(place.iterdir())), sep="\n")
    return 0


def _build(arguments: argparse.Namespace, version: str, place: Path) -> None:
    with tempfile.TemporaryDirectory() as temporary:
        work = Path(temporary)
        if arguments.only != "bundles":
            _announce("the collection")
            collection(version, work, place)
        if not arguments.only:
            _announce("the package warren-cluster")
            bundle_wheels.build_agent(ROOT / "agent", work, place)
            (wheel,) = place.glob("*.whl")
            _announce("the CLI's Debian packages")
            command_deb.build(wheel, version, work / "debian", place)
            _announce("the package warren-ansible")
            control_node_wheel(work / "control-node", place)
            _announce("the Homebrew formula")
            (wheel,) = place.glob("warren_ansible-*.whl")
            (place / "warren.rb").write_text(homebrew_formula.generate(wheel, version))
        if arguments.bundles or arguments.only == "bundles":
            _announce("the portable bundles")
            changes = release_bundles.build(version, work / "bundles", place, arguments.published)
            if changes:
                heading = f"The portable bundles of Warren {version}, with updated packages:\n\n"
                (place / "notes.md").write_text(heading + "".join(f"- {x}\n" for x in changes))


def _announce(artifact: str) -> None:
    print(f"release: building {artifact}", file=sys.stderr)


def version_of(root: Path, tag: str = "") -> str:
    """Returns the version, which must be the same in the collection, the package and the tag."""
    found = {
        "galaxy.yml": str(yaml.safe_load((root / "galaxy.yml").read_text())["version"]),
        "agent/pyproject.toml": str(
            tomllib.loads((root / "agent/pyproject.toml").read_text())["project"]["version"]
        ),
        "agent/warren/__init__.py": (root / "agent/warren/__init__.py")
        .read_text()
        .rpartition('__version__ = "')[2]
        .partition('"')[0],
        **({"the tag": tag.removeprefix("v")} if tag else {}),
    }
    if len(set(found.values())) > 1:
        said = ", ".join(f"{where} has {version}" for where, version in found.items())
        raise ValueError(f"the versions differ: {said}")
    return found["galaxy.yml"]


def collection(version: str, work: Path, place: Path) -> None:
    """Builds the collection from a copy without ignored files, so that no local file is
    included.
    """
    copy = work / "ansible_collections/warren/core"
    copy_sources(copy)
    _write_notes(version, copy, place / "notes.md")
    repository = yaml.safe_load((copy / "galaxy.yml").read_text())["repository"]
    for page in copy.rglob("*.md"):
        name = str(page.relative_to(copy))
        text = links.absolute(
            page.read_text(), name, f"{repository}/blob/v{version}", lambda _: False
        )
        page.write_text(text)
    _run(["ansible-galaxy", "collection", "build", "--output-path", str(place)], copy)


def control_node_wheel(copy: Path, place: Path) -> None:
    """Builds the `warren-ansible` package, also from a copy without ignored files."""
    copy_sources(copy)
    _run([sys.executable, "-m", "pip", "wheel", "--no-deps", "--wheel-dir", str(place), "."], copy)


def copy_sources(copy: Path) -> None:
    """Copies the files that git does not ignore, and resolves symbolic links."""
    command = ["git", "ls-files", "-z", "-co", "--exclude-standard", "--", ":!collections"]
    names = subprocess.run(command, cwd=ROOT, check=True, capture_output=True, text=True).stdout
    for name in filter(None, names.split("\0")):
        if (ROOT / name).exists():
            (copy / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(ROOT / name, copy / name)


def _write_notes(version: str, copy: Path, notes: Path) -> None:
    """Merges the fragments into the copy's changelog, and writes the latest release's notes."""
    if any((copy / "changelogs/fragments").glob("*.yml")):
        _run(["antsibull-changelog", "release", "--version", version, "--update-existing"], copy)
    form = ["--output", str(notes), "--output-format", "md", "--only-latest"]
    _run(["antsibull-changelog", "generate", *form], copy)


def _run(argv: list[str], directory: Path) -> None:
    done = subprocess.run(argv, cwd=directory, check=False, capture_output=True, text=True)
    if done.returncode:
        raise SystemExit(f"release: {' '.join(argv[:3])}: {(done.stderr or done.stdout).strip()}")


if __name__ == "__main__":
    sys.exit(main())
