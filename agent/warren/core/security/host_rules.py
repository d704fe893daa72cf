"""Runs the checks of one host, on the facts that audit.yml has read from it."""

import shlex
from collections.abc import Iterator, Mapping
from datetime import datetime

from cryptography import x509

from warren.core.security import checks
from warren.core.security.checks import Finding, NotRun, Result
from warren.core.security.facts import HostFacts, Listener
from warren.core.security.service_rules import EXPIRY_WARNING
from warren.model.certificates import summarize_names

SYSCTLS: Mapping[str, tuple[int, ...]] = {
    "fs.protected_hardlinks": (1,),
    "fs.protected_symlinks": (1,),
    "fs.suid_dumpable": (0, 2),
    "kernel.dmesg_restrict": (1,),
    "kernel.randomize_va_space": (2,),
    "kernel.unprivileged_bpf_disabled": (1, 2),
    "net.ipv4.conf.all.accept_redirects": (0,),
    "net.ipv4.conf.all.accept_source_route": (0,),
    "net.ipv4.tcp_syncookies": (1, 2),
}
"""The safe values of each kernel setting. The first is the recommended one."""
_SSHD_FILE = "/etc/ssh/sshd_config.d/00-hardening.conf"
"""The name sorts first, because sshd uses the first value that it reads."""
_CLIENT_PORTS = (68, 123, 546)
"""The UDP ports of DHCP and NTP clients."""
_EPHEMERAL_PORT_MIN = 32768


def evaluate(name: str, host: HostFacts, now: datetime) -> Iterator[Result]:
    """Yields the findings of the host with this inventory name, and the checks that did not run."""
    subject = f"host {name}"
    for source, reason in {**host.skipped, **host.errors}.items():
        ids = checks.needing(source)
        yield NotRun(checks=ids, object=subject, reason=reason, error=source in host.errors)
    for rule in (_ssh, _network, _kernel, _maintenance, _files, _runtime):
        yield from rule(subject, host)
    yield from _certificates(subject, host, now)


def _ssh(subject: str, host: HostFacts) -> Iterator[Finding]:
    def finding(check: str, key: str, value: str, item: str = "") -> Finding:
        fix = f"Add `{key} {value}` to {_SSHD_FILE}, and reload sshd. Test your key first."
        return Finding(check, subject, f"{key} is yes", fix, item)

    methods = host.sshd.get("authenticationmethods", "any").split()
    if not host.sshd or all("publickey" in each for each in methods):
        return
    enabled = {key for key, value in host.sshd.items() if value == "yes"}
    prompts = [
        key
        for key in ("PasswordAuthentication", "KbdInteractiveAuthentication")
        if key.lower() in enabled
    ]
    for key in prompts:
        yield finding("HOST-02", key, "no", key)
    for key, value in (("PermitRootLogin", "prohibit-password"), ("PermitEmptyPasswords", "no")):
        if prompts and key.lower() in enabled:
            yield finding("HOST-01", key, value, key)


def _network(subject: str, host: HostFacts) -> Iterator[Finding]:
    if host.firewall is False:
        fix = (
            "Turn on firewalld, or install ufw and run `ufw allow ssh && ufw enable`. Then run "
            "site.yml at once, which opens Warren's ports."
        )
        yield Finding("HOST-03", subject, "no rule or policy drops incoming packets", fix)
        if host.metrics.startswith("mesh:"):
            fix = "Remove `metrics_address` from `warren_agent_config`, or fix HOST-03."
            yield Finding("MGR-10", subject, f"metrics_address is {host.metrics}", fix)
    for listener in host.listeners:
        port = f"{listener.port}/{listener.protocol}"
        message = f"{listener.program} listens on {port}"
        if listener.program == "containerd":
            fix = "Run site.yml, which restores containerd's configuration."
            yield Finding("RUN-02", subject, message, fix, port)
        elif not _is_expected(listener, host):
            stop = f"`systemctl disable --now {shlex.quote(listener.unit)}`"
            fix = f"Bind it to 127.0.0.1, or stop it{f' with {stop}' if listener.unit else ''}."
            is_random = listener.port >= _EPHEMERAL_PORT_MIN
            yield Finding("HOST-04", subject, message, fix, listener.program if is_random else port)


def _is_expected(listener: Listener, host: HostFacts) -> bool:
    if listener.is_warren or listener.program.startswith("sshd"):
        return True
    if listener.protocol == "udp":
        return listener.port in _CLIENT_PORTS or listener.port >= _EPHEMERAL_PORT_MIN
    return str(listener.port) == host.sshd.get("port")  # systemd can listen for sshd.


def _kernel(subject: str, host: HostFacts) -> Iterator[Finding]:
    for name, safe in SYSCTLS.items():
        if (value := host.sysctls.get(name, safe[0])) not in safe:
            fix = (
                f"Add `{name} = {safe[0]}` to /etc/sysctl.d/90-hardening.conf, and run `sysctl "
                "--system`."
            )
            yield Finding("HOST-05", subject, f"{name} is {value}", fix, name)
    for path in host.swap:
        fix = f"Run `swapoff {shlex.quote(path)}` and remove it from /etc/fstab, or encrypt it."
        yield Finding("HOST-10", subject, f"swaps to {path}", fix, path)


def _maintenance(subject: str, host: HostFacts) -> Iterator[Finding]:
    if host.clock is False:
        fix = "Install systemd-timesyncd or chrony, and run `timedatectl set-ntp true`."
        yield Finding("HOST-06", subject, "timedatectl reports no synchronization", fix)
    if host.updates:
        message = f"can update {summarize_names(host.updates)}"
        yield Finding("HOST-07", subject, message, "Run upgrade-os.yml.")
    if host.reboot:
        yield Finding("HOST-08", subject, "needs a reboot", "Run upgrade-os.yml.")


def _files(subject: str, host: HostFacts) -> Iterator[Finding]:
    for file in host.files:
        # The group root is not another user. containerd's socket is writable by it.
        others = 0o077 if file.gid else 0o007
        if file.uid or file.mode & others & (0o777 if file.private else 0o222):
            path, change = shlex.quote(file.path), "go=" if file.private else "go-w"
            message = f"{file.path} has mode {file.mode:04o} and owner {file.uid}:{file.gid}"
            fix = f"Run `chown root:root {path} && chmod {change} {path}`."
            yield Finding("RUN-01" if file.runtime else "HOST-09", subject, message, fix, file.path)


def _runtime(subject: str, host: HostFacts) -> Iterator[Finding]:
    for registry in host.registries:
        fix = (
            f"In `warren_containerd_registries`, remove `insecure` and http:// from {registry} and "
            "its mirrors, add `ca_certificate` if it has a private CA, and run site.yml."
        )
        message = f"accepts HTTP or any certificate for {registry}"
        yield Finding("RUN-03", subject, message, fix, registry)
    if (kernel := host.confinement) is None:
        return
    if not kernel.seccomp:
        fix = "Boot a kernel with CONFIG_SECCOMP_FILTER, such as that of your distribution."
        yield Finding("RUN-05", subject, "the kernel has no seccomp", fix)
    if not kernel.apparmor_enabled:
        fix = "Boot with `apparmor=1 security=apparmor`, if the system supports it. Run site.yml."
        yield Finding("RUN-04", subject, "AppArmor is not enabled", fix)
    elif not (kernel.apparmor_usable and kernel.apparmor_loaded):
        fix = "Install the package apparmor, and run site.yml."
        yield Finding("RUN-04", subject, "the profile warren-default is not in effect", fix)


def _certificates(subject: str, host: HostFacts, now: datetime) -> Iterator[Result]:
    for path, pem in host.certificates.items():
        try:
            expiry = x509.load_pem_x509_certificate(pem.encode()).not_valid_after_utc
        except ValueError:
            reason = f"{path} is not a PEM certificate"
            yield NotRun(checks=("MGR-11",), object=subject, reason=reason, error=True)
            continue
        if expiry - now < EXPIRY_WARNING:
            fix = (
                "Run etcd.yml, with new files if you supply them yourself."
                if "etcd" in path
                else "Fix the renewal error that `journalctl -u warren-worker` shows."
            )
            yield Finding("MGR-11", subject, f"{path} expires on {expiry:%Y-%m-%d}", fix, path)
