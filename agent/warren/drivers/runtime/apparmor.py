"""Reads which AppArmor profiles containerd can apply on this host.

The role `containerd` loads Warren's profile. `cri_requests.py` chooses one for each container.
"""

from pathlib import Path

from warren.drivers.host import fallbacks

DEFAULT_PROFILE = "warren-default"
"""The profile that roles/containerd/files/warren-default.apparmor defines."""


def loaded_profiles(root: Path = Path("/")) -> frozenset[str]:
    """Returns the loaded profiles, or none if AppArmor is disabled or its parser is missing.

    In those cases, containerd rejects every profile.
    """
    if not (root / "sbin/apparmor_parser").exists():
        return frozenset()
    with fallbacks.on_os_error("Warren's AppArmor profile is not used"):
        listing = (root / "sys/kernel/security/apparmor/profiles").read_text(errors="replace")
        return frozenset(line.rpartition(" (")[0] for line in listing.splitlines())
    return frozenset()
