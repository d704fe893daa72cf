"""The ways in which a client can try to open a tunnel, and an application that accepts them all."""

from collections.abc import Awaitable, Callable

from tests.contract.support.proxy_clients import Connection, read_message

_KEY, _ACCEPT = "dGhlIHNhbXBsZSBub25jZQ==", "s3pPLMBiTxaQ9kYGzzhZRbK+xOo="  # RFC 6455
_OFFERS = ("websocket", "WebSocket", "tcp", "h2c", "H2C", "websocket, h2c", "TLS/1.0")


async def accept_any(reader, writer):
    """Switches to the protocol that the path names, even if the request does not offer it."""
    method, path, _ = (await read_message(reader)).first_line.split()
    upgrade = f"Connection: Upgrade\r\nUpgrade: {path[1:]}\r\nSec-WebSocket-Accept: {_ACCEPT}"
    head = "200 OK" if method == "CONNECT" else f"101 Switching Protocols\r\n{upgrade}"
    writer.write(f"HTTP/1.1 {head}\r\n\r\n".encode())
    await reader.read()


async def attempt_all(connect: Callable[[], Awaitable[Connection]], host: str = "test"):
    """Returns the status of each attempt."""

    async def status(method: str, path: str, **headers: str) -> int:
        headers = {"Host": host, "Sec-WebSocket-Key": _KEY, **headers}
        return (await (await connect()).request(path, method=method, headers=headers)).status

    async def upgrade(offer: str, answer: str) -> int:
        return await status("GET", f"/{answer}", Connection="Upgrade", Upgrade=offer)

    return {
        "CONNECT": await status("CONNECT", f"{host}:80", Host=f"{host}:80"),
        **{each: await upgrade(each, each.split(" ")[-1]) for each in _OFFERS},
        "h2c as the answer to websocket": await upgrade("websocket", "h2c"),
        "tcp as the answer to websocket": await upgrade("websocket", "tcp"),
        "no offer": await status("GET", "/websocket"),
    }


def expected(*, only_websocket: bool):
    """Returns the result of `attempt_all` if only the harmless upgrades succeed."""
    denied = (*_OFFERS, "h2c as the answer to websocket", "no offer")
    allowed = {"websocket": 101, "WebSocket": 101, "tcp": 403 if only_websocket else 101}
    allowed["tcp as the answer to websocket"] = 502 if only_websocket else 101
    return {"CONNECT": 405, **dict.fromkeys(denied, 502), **allowed}
