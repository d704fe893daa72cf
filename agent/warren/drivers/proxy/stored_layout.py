"""Stores a proxy's layout as JSON, so that a new agent keeps its listener ports and slots."""

import json
from typing import Any

from warren.model.ingress import Server, Slots
from warren.model.proxies import AppProtocol
from warren.model.proxy_plans import Listener, ProxyLayout
from warren.model.services import Port


def encode(layout: ProxyLayout) -> str:
    """Returns the layout without its policies, which the next plan provides."""
    return json.dumps(
        {
            name: {
                "callee": each.callee,
                "vip": each.vip,
                "port": (each.port.target, each.port.target_end, each.port.app_protocol.value),
                "local_port": each.local_port,
                "mtls": _encode_slots(each.mtls),
                "plaintext": _encode_slots(each.plaintext),
            }
            for name, each in layout.items()
        }
    )


def decode(text: str) -> ProxyLayout:
    """Returns the stored layout. An unreadable one counts as empty, which costs a reload."""
    try:
        return {name: _decode_listener(each) for name, each in json.loads(text).items()}
    except (ValueError, LookupError, TypeError, AttributeError):
        return {}


def _encode_slots(slots: Slots) -> list[tuple[str, int, int] | None]:
    return [(each.address, each.port, each.weight) if each else None for each in slots]


def _decode_listener(stored: Any) -> Listener:
    target, target_end, protocol = stored["port"]
    return Listener(
        callee=stored["callee"],
        vip=stored["vip"],
        port=Port(target=target, target_end=target_end, app_protocol=AppProtocol(protocol)),
        local_port=stored["local_port"],
        mtls=_decode_slots(stored["mtls"]),
        plaintext=_decode_slots(stored["plaintext"]),
    )


def _decode_slots(stored: Any) -> Slots:
    return tuple(
        Server(address=each[0], port=each[1], weight=each[2]) if each else None for each in stored
    )
