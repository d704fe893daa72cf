"""Sends HTTP requests to the hosts of a fleet."""

import urllib.request


def get(address: str, port: int = 8080, *, site: str = "", timeout: float = 5) -> str:
    """Returns the response body of `GET /`. `site` is the value of the Host header."""
    headers = {"Host": site} if site else {}
    request = urllib.request.Request(f"http://{address}:{port}/", headers=headers)
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with without_proxy.open(request, timeout=timeout) as response:
        body: bytes = response.read()
    return body.decode()
