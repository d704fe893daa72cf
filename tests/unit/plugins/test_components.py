"""Tests how `warren_install` applies components, with real files and a scripted systemctl."""

import json
import os
import sys

import pytest
from ansible.module_utils.basic import AnsibleModule
from ansible.module_utils.testing import patch_module_args
from ansible_collections.warren.core.plugins.module_utils.bundle import bundle_files
from ansible_collections.warren.core.plugins.module_utils.host import (
    apt,
    component_record,
    components,
    dpkg,
    packages,
)
from ansible_collections.warren.core.plugins.modules import warren_install

SYSTEMCTL = """#!{python} -IS
import pathlib, sys
units = pathlib.Path(__file__).with_name("units")
verb, *names = (each for each in sys.argv[1:] if not each.startswith("--"))
def read(name):
    return (units / name).read_text() if (units / name).exists() else ""
if verb == "show":
    print("\\n\\n".join(
        f"ActiveState={{'active' if read(name) else 'inactive'}}\\nInvocationID={{read(name)}}\\n"
        f"UnitFileState={{read(name + '.enabled')}}" for name in names))
    sys.exit()
with (units / "calls").open("a") as calls:
    print(verb, *names, file=calls)
for name in names:
    if read(name + ".broken"):
        sys.exit("it is broken")
    if verb == "enable":
        (units / f"{{name}}.enabled").write_text("enabled")
    elif verb != "reload-or-restart":
        (units / name).write_text(read(name) + "1")
"""


class Host:
    """A directory that stands for a host."""

    def __init__(self, root, capsys):
        self.root, self.units, self._capsys = root, root / "bin/units", capsys
        self.packages = {}

    def install(self, described, *, check=False, **options):
        listed = [{"name": name, "steps": json.dumps(each)} for name, each in described.items()]
        arguments = {"components": listed, "_ansible_check_mode": check, **options}
        with patch_module_args(arguments), pytest.raises(SystemExit):
            warren_install.main()
        return json.loads(self._capsys.readouterr().out)

    def is_current(self, described):
        with patch_module_args({}):
            found = components.current(AnsibleModule({}), self.installed_packages())
        return {*map(bundle_files.digest_of, described.values())} <= {*found}

    def installed_packages(self):
        return dpkg.parse("".join(f"{n}|{v}|ii |||\n" for n, v in self.packages.items()))

    def calls(self):
        """Returns what systemctl was asked to do since the last call."""
        path = self.units / "calls"
        text = path.read_text() if path.exists() else ""
        path.unlink(missing_ok=True)
        return text.splitlines()

    def files(self):
        paths = (path for path in self.root.rglob("*") if path.is_file())
        return {path: (path.read_bytes(), path.stat().st_mode) for path in paths}

    def file(self, name, content="text", **options):
        return {"kind": "file", "file": str(self.root / name), "content": content, **options}


@pytest.fixture
def host(tmp_path, monkeypatch, capsys):
    host = Host(tmp_path / "host", capsys)
    host.units.mkdir(parents=True)
    for name, text in (("systemctl", SYSTEMCTL), ("journalctl", "#!/bin/sh\n")):
        (host.root / "bin" / name).write_text(text.format(python=sys.executable))
        (host.root / "bin" / name).chmod(0o755)
    monkeypatch.setenv("PATH", f"{host.root / 'bin'}:{os.environ['PATH']}")
    monkeypatch.setattr(component_record, "PATH", host.root / "warren/components.json")
    monkeypatch.setattr(components, "NODE_FILE", host.root / "node.json")
    monkeypatch.setattr(components, "UNIT_DIRECTORY", str(host.root / "system"))
    monkeypatch.setattr(warren_install, "LOCK", tmp_path / "lock")
    monkeypatch.setattr(dpkg, "packages", host.installed_packages)
    umask = os.umask(0o022)
    yield host
    os.umask(umask)


def unit(name, **options):
    return {"kind": "unit", "unit": name, **options}


def two_components(host):
    key = host.root / "key"
    return {
        "dns": [
            host.file("system/dns.service", restart="dns.service"),
            host.file("etc/dns.conf", restart="dns.service", mode="0600"),
            unit("dns.service"),
        ],
        "mesh": [
            {"kind": "script", "script": f"echo $K > {key}", "creates": str(key), "variables": {}},
            {"kind": "link", "link": str(host.root / "wrn"), "target": "warren"},
            {"kind": "absent", "absent": str(host.root / "old")},
            host.file("system/mesh.service", restart="mesh.service"),
            unit("mesh.service"),
        ],
    }


def test_all_units_are_enabled_at_once_and_systemd_reloads_once(host):
    host.install(two_components(host))

    assert host.calls() == [
        "enable dns.service mesh.service",
        "daemon-reload",
        "start dns.service",
        "start mesh.service",
    ]


def test_an_installed_host_is_current_until_a_description_changes(host):
    described = two_components(host)
    assert not host.is_current(described)
    host.install(described)

    assert host.is_current(described)
    assert host.install(described)["changed"] is False
    assert not host.is_current({**described, "dns": described["dns"][1:]})


DRIFT = {
    "content": lambda root: (root / "etc/dns.conf").write_text("other"),
    "mode": lambda root: (root / "etc/dns.conf").chmod(0o644),
    "missing file": lambda root: (root / "system/mesh.service").unlink(),
    "missing link": lambda root: (root / "wrn").unlink(),
    "missing key": lambda root: (root / "key").unlink(),
    "unwanted file": lambda root: (root / "old").touch(),
    "stopped unit": lambda root: (root / "bin/units/dns.service").unlink(),
    "disabled unit": lambda root: (root / "bin/units/dns.service.enabled").unlink(),
}


@pytest.mark.parametrize("drift", DRIFT)
def test_drift_is_found_and_repaired_as_check_mode_predicts(host, drift):
    described = two_components(host)
    host.install(described)
    DRIFT[drift](host.root)
    before = host.files()

    was_current = host.is_current(described)
    predicted = host.install(described, check=True)
    assert host.files() == before
    repaired = host.install(described)

    assert (was_current, repaired["changed"], host.is_current(described)) == (False, True, True)
    assert predicted["changes"] == repaired["changes"]


def test_a_failed_run_restarts_nothing_and_the_next_one_catches_up(host):
    described = two_components(host)
    host.install(described)
    host.calls()
    described["dns"][0]["content"] = "new"
    invalid = host.file("agent.toml", check="sh -c 'echo wrong >&2; false' %s")

    failed = host.install({**described, "agent": [invalid]})
    assert (failed["msg"].partition(" was ")[2], host.calls()) == (
        "not changed because validation failed: wrong",
        [],
    )
    assert not host.is_current(described)
    assert host.install({"mesh": described["mesh"]})["changed"] is False
    host.install(described)

    assert host.calls() == ["daemon-reload", "restart dns.service"]
    assert host.is_current(described)


def test_a_restart_that_has_succeeded_is_not_repeated_after_a_later_one_failed(host):
    described = two_components(host)
    host.install(described)
    described["dns"][0]["content"] = described["mesh"][3]["content"] = "new"
    (host.units / "mesh.service.broken").write_text("yes")

    assert host.install(described)["msg"] == "mesh.service failed to restart: it is broken"
    (host.units / "mesh.service.broken").unlink()
    host.calls()
    host.install(described)

    assert host.calls() == ["restart mesh.service"]


def test_a_daemon_stays_outdated_until_the_playbook_has_restarted_it(host):
    def agent(content):
        config = host.file("agent.toml", content, outdates=["worker.service"])
        return {"agent": [config, unit("worker.service", started="on a node")]}

    assert (host.install(agent("one"))["outdated"], host.calls()[-1]) == ([], "daemon-reload")
    components.NODE_FILE.touch()
    assert (host.install(agent("two"))["outdated"], host.calls()) == ([], ["start worker.service"])

    assert host.install(agent("three"))["outdated"] == ["worker.service"]
    assert not host.is_current(agent("three"))
    assert host.install(agent("three"))["changes"] == {"agent": "restart worker.service"}
    (host.units / "worker.service").write_text("another invocation")
    assert host.is_current(agent("three"))


def test_a_file_is_validated_again_after_its_program_was_upgraded(host):
    host.packages["containerd"] = "1.7"
    accepted = host.root / "accepted"
    accepted.touch()
    package = {"kind": "packages", "packages": ["containerd"], "source": "", "release": "trixie"}
    described = {"containerd": [package, host.file("config", check=f"test -e {accepted}")]}
    host.install(described)
    assert host.is_current(described)

    host.packages["containerd"] = "3.0"
    accepted.unlink()

    assert not host.is_current(described)
    assert "validation failed" in host.install(described)["msg"]


def test_a_package_that_apt_installed_before_it_failed_is_followed_up(host, monkeypatch):
    def install(names, **_options):
        host.packages[names[0]] = "1.0"
        if names[1:]:
            raise apt.AptError("the disk is full")
        return names

    monkeypatch.setattr(packages, "install", install)
    (host.units / "edge.service").write_text("running")
    step = {"kind": "packages", "source": "", "release": "trixie"}
    described = {
        "ingress": [{**step, "packages": ["haproxy"], "reload": "edge.service"}],
        "dns": [{**step, "packages": ["unbound"]}],
    }

    failed = host.install(described)
    assert (failed["msg"], host.calls()) == ("packages haproxy, unbound: the disk is full", [])
    host.install(described)

    assert host.calls() == ["reload-or-restart edge.service"]


def test_a_package_is_followed_up_after_the_module_was_killed_during_apt(host, monkeypatch):
    def install(_names, **_options):
        host.packages["haproxy"] = "1.0"
        raise KeyboardInterrupt

    monkeypatch.setattr(packages, "install", install)
    (host.units / "edge.service").write_text("running")
    step = {"kind": "packages", "source": "", "release": "trixie", "packages": ["haproxy"]}
    described = {"ingress": [{**step, "reload": "edge.service"}]}

    with pytest.raises(KeyboardInterrupt):
        host.install(described)
    host.install(described)

    assert host.calls() == ["reload-or-restart edge.service"]


def test_a_package_that_apt_leaves_as_it_is_is_not_followed_up(host, monkeypatch):
    monkeypatch.setattr(packages, "install", lambda *_names, **_options: [])
    (host.units / "edge.service").write_text("running")
    step = {"kind": "packages", "source": "", "release": "trixie", "packages": ["haproxy"]}
    described = {"ingress": [{**step, "reload": "edge.service"}]}

    results = [host.install(described)["changed"] for _run in range(2)]

    assert (results, host.calls()) == ([False, False], [])


def test_the_host_asks_for_a_file_only_if_it_lacks_the_content(host, tmp_path):
    source, target = tmp_path / "driver", host.root / "drivers/nas"
    source.write_bytes(b"\x7fELF\xff")
    checksum = bundle_files.sha256(source)
    described = {"drivers": [{"kind": "copy", "copy": str(target), "sha256": checksum}]}

    assert host.install(described)["needs"] == {checksum: []}
    source.rename(tmp_path / checksum)
    host.install(described, uploads=str(tmp_path))
    target.chmod(0o777)
    assert host.install(described)["changed"] is True

    assert (target.read_bytes(), target.stat().st_mode & 0o777) == (b"\x7fELF\xff", 0o644)


def test_check_mode_compares_packages_with_a_bundle_that_the_host_does_not_have_yet(host):
    host.packages = {"unbound": "1.0", "haproxy": "3.0"}
    files = {
        f"debs/trixie/{name}.deb": {"sha256": name, "package": name, "version": version}
        for name, version in (("unbound", "1.1"), ("haproxy", "3.0"))
    }
    source = {"source": str(host.root / "bundle"), "release": "trixie"}
    described = {
        "dns": [{"kind": "packages", "packages": ["unbound", "haproxy"], **source}],
        "bundle": [
            {
                "kind": "bundle",
                "bundle": {"digest": "new", "files": files},
                "path": source["source"],
            }
        ],
    }

    assert host.install(described, check=True)["changes"] == {
        "bundle": "bundle",
        "dns": "package unbound",
    }


@pytest.mark.parametrize("text", ["", "[]", '{"applied": 1}'])
def test_a_damaged_record_is_replaced(host, text):
    described = two_components(host)
    host.install(described)
    component_record.PATH.write_text(text)

    assert not host.is_current(described)
    assert host.install(described)["changed"] is False
    assert host.is_current(described)
