"""Sends HTTP requests to the hosts of a fleet."""

import urllib.error
import urllib.request


def fetch(url: str, data: bytes | None = None, *, site: str = "", timeout: float = 5) -> str:
    """Returns the response body of a GET, or of a POST. `site` is the value of the Host header."""
    request = urllib.request.Request(url, data, {"Host": site} if site else {})
    without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with without_proxy.open(request, timeout=timeout) as response:
            body: bytes = response.read()
    except urllib.error.HTTPError as error:
        error.close()  # Callers retry on any OSError, and an open response fails the test.
        raise
    return body.decode()


def get(address: str, port: int = 8080, *, site: str = "", timeout: float = 5) -> str:
    """Returns the response body of `GET /`."""
    return fetch(f"http://{address}:{port}/", site=site, timeout=timeout)
