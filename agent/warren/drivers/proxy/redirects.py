"""Renders the nftables rules that redirect a task's calls to its proxy.

The rules are in the task's own network namespace, and match only the virtual IPs of callees. The
proxy calls endpoints by their own addresses, so no user needs an exemption. The rules outlive the
proxy, so calls are refused while it is down, and never sent in plaintext.
"""

from warren.model.proxies import AppProtocol
from warren.model.proxy_plans import Listener, ProxyLayout, port_label

_CHAIN = "ip warren_proxy calls"


def render(layout: ProxyLayout) -> str:
    """Returns a script that replaces the rules in one transaction."""
    lines = (
        "add table ip warren_proxy",
        f"add chain {_CHAIN} {{ type nat hook output priority -100; }}",
        f"flush chain {_CHAIN}",
        # Without a rule that needs it, the kernel stops tracking connections, and those that were
        # redirected earlier break.
        f"add rule {_CHAIN} ct state invalid return",
        *(
            f"add rule {_CHAIN} ip daddr {each.vip} tcp dport {port_label(each.port)} "
            f"{_verdict(each)}"
            for each in layout.values()
        ),
    )
    return "".join(f"{line}\n" for line in lines)


def _verdict(listener: Listener) -> str:
    # Scripts that wait for a database take an accepted connection to mean that it is ready.
    is_unavailable = listener.port.app_protocol is AppProtocol.TCP and not any(
        each and each.weight for each in (*listener.mtls, *listener.plaintext)
    )
    if is_unavailable or not listener.local_port:
        return "reject with tcp reset"
    return f"redirect to :{listener.local_port}"
