"""Tests the service mesh's options through the modules, with a real manager."""

from tests.modules.conftest import task

WEB = {"name": "web", "image": "web:1", "wait": False}
API = {
    "name": "api",
    "image": "api:1",
    "ports": [{"target": 8080, "protocol": "HTTP"}],
    "allow_from": ["web"],
    "proxy": "yes",
}


def test_a_proxy_is_turned_on_and_off_with_clean_diffs(call):
    _, on, again, tuned, off, still_off = call(
        task("warren_service", WEB),
        task("warren_service", {**WEB, "proxy": "true", "identity": True}),
        task("warren_service", {**WEB, "proxy": {"threads": 1}, "identity": "yes"}),
        task("warren_service", {**WEB, "proxy": {"threads": "2"}}, check=True),
        task("warren_service", {**WEB, "proxy": "no"}),
        task("warren_service", {**WEB, "proxy": False}),
    ).results

    assert on["changes"] == [
        {"path": "identity", "before": "", "after": "true"},
        {"path": "proxy", "before": "", "after": "true"},
    ]
    assert tuned["changes"] == [{"path": "proxy.threads", "before": "1", "after": "2"}]
    assert off["changes"] == [{"path": "proxy", "before": "true", "after": ""}]
    assert (again["changed"], still_off["changed"]) == (False, False)
    assert (off["service"]["proxy"], off["service"]["identity"]["signal"]) == (None, "")


def test_check_mode_lists_the_pairs_and_the_callers_that_would_be_locked_out(call):
    strict = {**API, "mtls": "strict"}
    web = {"name": "web", "proxy": True}

    _, alone, together, declared = call(
        task("warren_service", WEB),
        task("warren_service", strict, check=True),
        task("warren_apply", {"services": [strict, web]}, check=True),
        task("warren_apply", {"services": [strict]}, check=True),
    ).results

    assert alone["plan"][-1] == "locked out  web -> api (no proxy in web)"
    assert "a real run fails unless an earlier task" in alone["diff"]["prepared"]
    assert together["services"][0]["plan"][-1] == "mTLS        web -> api"
    assert "api.mtls: strict would lock out web" in declared["msg"]
