"""Tests the HTTP client of the host tests."""

from http.server import BaseHTTPRequestHandler
from urllib.error import HTTPError

import pytest

from tests.harness.web import fetch
from tests.unit.http_servers import serving


class Unavailable(BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_error(503)


def test_an_error_response_is_closed():
    with serving(Unavailable) as address, pytest.raises(HTTPError, match="503") as raised:
        fetch(f"http://{address}/")

    assert raised.value.closed
