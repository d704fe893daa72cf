"""A mock of the zone, DNS record and ruleset endpoints of Cloudflare's API, version 4.

It follows the API reference: the response envelope, pagination, atomic DNS batches, the rule that a
CNAME record excludes other address records, and an entry point ruleset that does not exist until it
is first written. It has never been compared with the real service.
"""

import json
import re
import uuid
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl, urlsplit

from tests.unit.http_servers import serving

TOKEN = "token-for-the-mock"
TUNNEL = "6ff42ae2-765d-4adf-8112-31c55c1551ef"
CREDENTIALS = {"AccountTag": "a" * 32, "TunnelSecret": "dHVubmVsLXNlY3JldA==", "TunnelID": TUNNEL}

PHASE = "http_request_firewall_custom"
NOW = "2026-01-01T00:00:00Z"
PAGE_SIZE = 3
"""The largest page. It is smaller than Cloudflare's, so that tests use several pages."""
RULE_KEYS = {"id", "ref", "action", "action_parameters", "description", "enabled", "expression"}


class ApiError(Exception):
    def __init__(self, status, code, message):
        super().__init__(message)
        self.status, self.error = status, {"code": code, "message": message}


@dataclass
class Zone:
    name: str
    id: str = field(default_factory=lambda: uuid.uuid4().hex)
    records: list = field(default_factory=list)
    rules: list | None = None

    def add_record(self, name, kind, content, **more):
        """Adds a record as another tool would."""
        self.batch({"posts": [{"name": name, "type": kind, "content": content, **more}]})

    def batch(self, body):
        removed = {each["id"] for each in body.get("deletes", [])}
        if removed - {each["id"] for each in self.records}:
            raise ApiError(404, 81044, "Record does not exist.")
        records = [each for each in self.records if each["id"] not in removed]
        kept = len(records)
        for new in body.get("posts", []):
            if not f".{new['name']}".endswith(f".{self.name}") or len(new.get("comment", "")) > 100:
                raise ApiError(400, 1004, "DNS Validation Error")
            kinds = [each["type"] for each in (*records, new) if each["name"] == new["name"]]
            if "CNAME" in kinds and sum(kind in ("A", "AAAA", "CNAME") for kind in kinds) > 1:
                raise ApiError(400, 81053, "An A, AAAA, or CNAME record with that host exists.")
            made = {"id": uuid.uuid4().hex, "created_on": NOW, "modified_on": NOW, "meta": {}}
            records.append({"proxied": False, "proxiable": True, "ttl": 1, **new, **made})
        deleted = [each for each in self.records if each["id"] in removed]
        self.records = records
        return {"deletes": deleted, "posts": records[kept:]}

    def put_rules(self, body):
        known = {each["id"] for each in self.rules or []}
        rules = []
        for rule in body["rules"]:
            if rule.keys() - RULE_KEYS - {"logging"} or {rule.get("id")} - known - {None}:
                raise ApiError(400, 20021, "invalid rule")
            if rule["expression"].count("(") != rule["expression"].count(")"):
                raise ApiError(400, 20127, f"'{rule['expression']}' is not a valid expression")
            identifier = rule.get("id", uuid.uuid4().hex)
            defaults = {"id": identifier, "ref": identifier, "enabled": True}
            rules.append({**defaults, **rule, "version": "1", "last_updated": NOW})
        self.rules = rules
        return self.ruleset()

    def ruleset(self):
        if self.rules is None:
            raise ApiError(404, 10003, f"could not find entrypoint ruleset in the {PHASE} phase")
        ruleset = {"id": self.id[::-1], "name": "default", "kind": "zone", "phase": PHASE}
        rules = {"rules": self.rules} if self.rules else {}
        return {**ruleset, "version": "1", "last_updated": NOW, **rules}


class FakeCloudflare:
    def __init__(self, *names):
        self.zones = {name: Zone(name) for name in names}
        self.url = ""
        self.may_edit_waf = True
        self.writes = []
        """The kind of each accepted write, `dns` or `waf`, in order."""

    def respond(self, method, target, authorization, body):
        if authorization != f"Bearer {TOKEN}":
            raise ApiError(403, 9109, "Invalid access token")
        url = urlsplit(target)
        query = dict(parse_qsl(url.query))
        if (method, url.path) == ("GET", "/client/v4/zones"):
            found = [zone for zone in self.zones.values() if zone.name == query["name"]]
            return _page([{"id": z.id, "name": z.name, "status": "active"} for z in found], query)
        route = re.fullmatch("/client/v4/zones/([0-9a-f]{32})/(.*)", url.path)
        zone = next((z for z in self.zones.values() if route and z.id == route[1]), None)
        match zone and [method, *route[2].split("/")]:
            case ["GET", "dns_records"]:
                return _page(zone.records, query)
            case ["POST", "dns_records", "batch"]:
                return self._written("dns", zone.batch(body))
            case [_, "rulesets", *_] if not self.may_edit_waf:
                raise ApiError(403, 10000, "Authentication error")
            case ["GET", "rulesets", "phases", phase, "entrypoint"] if phase == PHASE:
                return {"result": zone.ruleset()}
            case ["PUT", "rulesets", "phases", phase, "entrypoint"] if phase == PHASE:
                return self._written("waf", zone.put_rules(body))
        raise ApiError(400, 7003, f"Could not route to {url.path}")

    def _written(self, kind, result):
        self.writes.append(kind)
        return {"result": result}


def _page(items, query):
    page, size = int(query.get("page", 1)), min(int(query.get("per_page", 20)), PAGE_SIZE)
    result = items[(page - 1) * size : page * size]
    totals = {"total_count": len(items), "total_pages": -(-len(items) // size)}
    info = {"page": page, "per_page": size, "count": len(result), **totals}
    return {"result": result, "result_info": info}


@contextmanager
def fake_cloudflare(*zones) -> Iterator[FakeCloudflare]:
    """Serves the API on the loopback interface, for an account with these zones."""
    api = FakeCloudflare(*zones)

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self):
            body = json.loads(self.rfile.read(int(self.headers["Content-Length"] or 0)) or "null")
            try:
                found = api.respond(self.command, self.path, self.headers["Authorization"], body)
                status, content = 200, {"success": True, "errors": [], **found}
            except ApiError as error:
                status = error.status
                content = {"success": False, "errors": [error.error], "result": None}
            self.send_response(status)
            self.send_header("Content-Type", "application/json")
            self.end_headers()
            self.wfile.write(json.dumps({**content, "messages": []}).encode())

        do_POST = do_PUT = do_GET  # noqa: N815 - the names that http.server calls

        def log_message(self, *_arguments):
            """Keeps requests out of the test's output."""

    with serving(Handler) as address:
        api.url = f"http://{address}/client/v4"
        yield api
