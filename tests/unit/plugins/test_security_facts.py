"""Tests the checks of a host, from its files and the output of its programs to the findings."""

import json
import re
import subprocess
from collections.abc import Callable
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from ansible_collections.warren.core.plugins.module_utils.host import security_facts
from warren.core.security import checks, host_rules
from warren.core.security.checks import Finding, NotRun, Result
from warren.core.security.facts import HostFacts
from warren.model import manifest
from warren.pki import certificates

NOW = datetime.now(UTC)
SOCKETS = "header\n 0: {} 00000000:0000 0A 0:0 0:0 0 0 0 {}\n"
FILES = {
    "var/lib/warren/node.json": '{"name": "m1", "cluster_id": "c", "roles": ["manager"]}',
    "var/lib/dpkg/status": "",
    "var/lib/apt/lists/deb_dists_trixie-security_InRelease": "",
    "run/containerd/containerd.sock": "",
    "proc/swaps": "Filename Type\n/dev/zram0 partition\n",
    "proc/1/status": "Seccomp:\t0\n",
    "proc/net/tcp": SOCKETS.format("0100007F:1538", 7),
    "proc/net/udp": "",
    "proc/9/comm": "postgres\n",
    "proc/9/cgroup": "0::/system.slice/postgresql.service\n",
    "proc/sys/kernel/dmesg_restrict": "1\n",
    "sys/kernel/security/apparmor/profiles": "warren-default (enforce)\n",
    "sbin/apparmor_parser": "",
    "etc/containerd/certs.d/a/hosts.toml": '# skip_verify = true\nserver = "http://127.0.0.1:5000"',
}


def chains(policy: str) -> str:
    chain = {"family": "inet", "table": "t", "name": "in", "hook": "input", "policy": policy}
    return json.dumps({"nftables": [{"metainfo": {}}, {"chain": chain}]})


OUTPUTS = {
    "sshd -T": "port 22\npermitrootlogin yes\npasswordauthentication no\n",
    "nft -j": chains("drop"),
    "nft list": "chain in {\n  tcp dport 23 drop\n  meta l4proto udp reject\n}",
    "timedatectl show": "yes\n",
    "apt-get --simulate": "Inst tzdata [1] (2 Debian:13.1/stable [all])\n",
    "lsblk --inverse": "part\ndisk\n",
    "findmnt -nv": "/dev/sda1\n",
}
UNFILTERED = {"nft -j": chains("accept")}
ON_ALL_ADDRESSES = {"proc/net/tcp": SOCKETS.format("00000000:1538", 7)}
Check = Callable[[dict[str, str]], list[Result]]


@pytest.fixture
def check(tmp_path: Path) -> Check:
    """Returns a function that checks a sound host after changing some files or outputs."""

    def write(files: dict[str, str]) -> None:
        for name, text in files.items():
            (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
            (tmp_path / name).write_text(text)
            (tmp_path / name).chmod(0o600)

    def run(changes: dict[str, str]) -> list[Result]:
        write({name: text for name, text in changes.items() if name not in OUTPUTS})

        def command(*argv: str) -> str:
            output = {**OUTPUTS, **changes}[" ".join(argv[:2])]
            if output == "fail":
                raise security_facts.CommandError(f"{argv[0]} failed")
            return output

        host, _ = manifest.parse(HostFacts, security_facts.Host(tmp_path, command).facts(), "host")
        return list(host_rules.evaluate("m1", host, NOW))

    write(FILES)
    (tmp_path / "var/lib/warren").chmod(0o700)
    (tmp_path / "proc/9/fd").mkdir()
    (tmp_path / "proc/9/fd/3").symlink_to("socket:[7]")
    return run


def names(results: list[Result]) -> list[str]:
    return [f"{r.check} {r.item}".strip() if isinstance(r, Finding) else r.reason for r in results]


@pytest.mark.parametrize(
    ("changes", "expected"),
    [
        ({}, []),
        (
            {"sshd -T": "permitrootlogin yes\npasswordauthentication yes"},
            ["HOST-02 PasswordAuthentication", "HOST-01 PermitRootLogin"],
        ),
        ({"sshd -T": "passwordauthentication yes\nauthenticationmethods publickey,password"}, []),
        (UNFILTERED, ["HOST-03"]),
        ({**UNFILTERED, "nft list": "chain in {\n\t\treject with icmpx admin-prohibited\n}"}, []),
        (ON_ALL_ADDRESSES, ["HOST-04 5432/tcp"]),
        ({"proc/net/tcp6": SOCKETS.format(f"{'0' * 32}:1538", 7)}, ["HOST-04 5432/tcp"]),
        ({"proc/net/tcp6": SOCKETS.format(f"{'0' * 24}01000000:1538", 7)}, []),
        ({"proc/net/tcp": SOCKETS.format("00000000:C000", 7)}, ["HOST-04 postgres"]),
        ({**ON_ALL_ADDRESSES, "proc/9/cgroup": "0::/system.slice/warren-edge.service"}, []),
        ({**ON_ALL_ADDRESSES, "proc/9/comm": "containerd"}, ["RUN-02 5432/tcp"]),
        ({"proc/sys/kernel/dmesg_restrict": "0\n"}, ["HOST-05 kernel.dmesg_restrict"]),
        ({"timedatectl show": "no\n"}, ["HOST-06"]),
        (
            {"apt-get --simulate": "Inst ssl [1] (2 Debian-Security:13/stable-security [all])"},
            ["HOST-07"],
        ),
        ({"run/reboot-required": ""}, ["HOST-08"]),
        ({"proc/swaps": "Filename\n/swapfile file 1"}, ["HOST-10 /swapfile"]),
        ({"proc/swaps": "Filename\n/dev/dm-1 partition", "lsblk --inverse": "lvm\ncrypt"}, []),
        ({"etc/containerd/certs.d/b/hosts.toml": "skip_verify = true"}, ["RUN-03 b"]),
        ({"etc/containerd/certs.d/b/hosts.toml": '[host."http://m.example"]'}, ["RUN-03 b"]),
        ({"sys/kernel/security/apparmor/profiles": ""}, ["RUN-04"]),
        ({"proc/1/status": ""}, ["RUN-05"]),
        (
            {**UNFILTERED, "etc/warren/warren.toml": 'metrics_address = "mesh:1"'},
            ["HOST-03", "MGR-10"],
        ),
        (
            {
                **UNFILTERED,
                "etc/warren/warren.toml": 'metrics_address = "mesh:7447"',
                "nft list": "elements = { 22, 7447 }",
            },
            ["HOST-03"],
        ),
        (
            {"var/lib/warren/pki/node.crt": "x"},
            ["/var/lib/warren/pki/node.crt is not a PEM certificate"],
        ),
    ],
)
def test_a_host_has_exactly_its_findings(
    check: Check, changes: dict[str, str], expected: list[str]
) -> None:
    assert names(check(changes)) == expected


@pytest.mark.parametrize(
    ("path", "expected"),
    [("/var/lib/warren/node.json", "HOST-09"), ("/run/containerd/containerd.sock", "RUN-01")],
)
def test_the_command_in_the_fix_makes_a_file_private(
    check: Check, tmp_path: Path, path: str, expected: str
) -> None:
    Path(f"{tmp_path}{path}").chmod(0o666)

    (found,) = check({})

    assert isinstance(found, Finding)
    assert found.key == (expected, "host m1", path)
    command = re.findall(r"`(.*)`", found.fix)[0].replace(path, f"{tmp_path}{path}")
    subprocess.run(["sh", "-c", command], check=True)
    assert check({}) == []


@pytest.mark.parametrize(
    ("age", "expected"), [(1, []), (80, ["MGR-11 /var/lib/warren/pki/node.crt"])]
)
def test_a_certificate_that_was_not_renewed_is_found(
    check: Check, age: int, expected: list[str]
) -> None:
    issued = NOW - timedelta(days=age)
    request = certificates.signing_request(certificates.new_key(), "m1")
    authority = certificates.create_ca("id", "demo", issued)
    pem = certificates.sign_node(authority, request, node_id="1", name="m1", roles=[], now=issued)

    assert names(check({"var/lib/warren/pki/node.crt": pem})) == expected


def test_a_program_that_fails_is_an_error_and_stops_no_other_check(check: Check) -> None:
    error, found = check({"sshd -T": "fail", "timedatectl show": "no"})

    assert error == NotRun(
        checks=("HOST-01", "HOST-02"), object="host m1", reason="sshd failed", error=True
    )
    assert names([found]) == ["HOST-06"]


def test_the_host_reads_what_the_rules_need(tmp_path: Path) -> None:
    facts = security_facts.Host(tmp_path, lambda *_, **__: "").facts()

    assert {*facts, *facts["errors"], *facts["skipped"]} >= set(checks.HOST_SOURCES)
    assert tuple(host_rules.SYSCTLS) == security_facts.SYSCTLS
