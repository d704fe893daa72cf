"""Parses Linux capability names: `NET_ADMIN`, `CAP_NET_ADMIN`, `net_admin` or `ALL`.

Manifests reject unknown names, because container runtimes silently ignore them.
"""

from difflib import get_close_matches

ALL = "ALL"
USUAL = (
    *("AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD"),
    *("NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"),
)
"""The capabilities that runtimes grant to every container by default, as Docker does."""
_OTHERS = (
    *("AUDIT_CONTROL", "AUDIT_READ", "BLOCK_SUSPEND", "BPF", "CHECKPOINT_RESTORE"),
    *("DAC_READ_SEARCH", "IPC_LOCK", "IPC_OWNER", "LEASE", "LINUX_IMMUTABLE", "MAC_ADMIN"),
    *("MAC_OVERRIDE", "NET_ADMIN", "NET_BROADCAST", "PERFMON", "SYSLOG", "SYS_ADMIN", "SYS_BOOT"),
    *("SYS_MODULE", "SYS_NICE", "SYS_PACCT", "SYS_PTRACE", "SYS_RAWIO", "SYS_RESOURCE"),
    *("SYS_TIME", "SYS_TTY_CONFIG", "WAKE_ALARM"),
)
KNOWN = frozenset((ALL, *USUAL, *_OTHERS))


def name(text: str) -> str:
    """Returns the canonical form of a capability name, such as `NET_ADMIN`."""
    return text.strip().upper().removeprefix("CAP_")


def refusal(text: str) -> str | None:
    """Returns an error message with a suggestion, or None if `text` is a capability."""
    if name(text) in KNOWN:
        return None
    close = get_close_matches(name(text), sorted(KNOWN), n=1)
    hint = f"did you mean {close[0]}?" if close else "use a name such as NET_ADMIN, or ALL"
    return f"{text!r} is not a capability ({hint})"
