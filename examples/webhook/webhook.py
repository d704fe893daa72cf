"""A validating webhook that requires a change ticket for every new image. See
docs/extend/admission.md.
"""

import json
import re
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

MESSAGE = "a new image needs the label ticket, such as CHG-1234"


def evaluate(request: dict[str, Any]) -> dict[str, Any]:
    """Returns the response to a request. It has no side effects, so dry runs need no care."""
    denials = []
    for change in request["changes"]:
        before, after = change["before"] or {}, change["after"]
        # A real webhook would look the ticket up.
        has_ticket = re.fullmatch(r"CHG-[0-9]+", after.get("labels", {}).get("ticket", ""))
        if before.get("image") != after["image"] and not has_ticket:
            denials.append({"kind": change["kind"], "name": change["name"], "message": MESSAGE})
    return {"denials": denials}


class Handler(BaseHTTPRequestHandler):
    """Serves the POST requests of the leader."""

    def do_POST(self) -> None:
        """Responds with the status 200, also to deny a change."""
        request = json.loads(self.rfile.read(int(self.headers["content-length"])))
        body = json.dumps(evaluate(request)).encode()
        self.send_response(200)
        self.send_header("content-type", "application/json")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    ThreadingHTTPServer(("", 8000), Handler).serve_forever()
