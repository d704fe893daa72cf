"""Tests the validation of a webhook's settings."""

import pytest
from warren.model import manifest, webhooks
from warren.model.errors import InvalidInput

URL = "https://policy.test"


def check(settings: dict[str, object]) -> None:
    policy, _ = manifest.parse_admission_policy({"name": "p", "webhook": settings})
    assert policy.webhook is not None
    webhooks.validate(policy.webhook, "p.webhook")


@pytest.mark.parametrize(
    "settings",
    [
        {"url": "HTTPS://Policy.test:8443/check?team=a", "timeout": "10s"},
        {"url": "https://[::1]/", "failure_policy": "ignore", "ca_config": "ca"},
        {"service": "policy", "port": 8000, "path": "/check?team=a"},
    ],
)
def test_valid_settings(settings: dict[str, object]) -> None:
    check(settings)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"timeout": "1s"}, "webhook: must have either url, or service and port"),
        ({"url": URL, "service": "policy", "port": 1}, "must have either url"),
        ({"service": "policy"}, "port: is required with service"),
        ({"service": "policy", "port": 1, "path": "check"}, "is not a URL path"),
        ({"service": "policy", "port": 1, "path": "/a\r\nx: y"}, "is not a URL path"),
        ({"url": URL, "port": 443}, "port: applies only to service"),
        ({"url": "http://policy.test"}, "must start with https://"),
        ({"url": "https://"}, "has an invalid host or port"),
        ({"url": "https://a..test"}, "has an invalid host or port"),
        ({"url": f"{URL}:99999"}, "has an invalid host or port"),
        ({"url": f"{URL}/a\nb"}, "must be ASCII without spaces"),
        ({"url": "https://bücher.test"}, "punycode"),
        ({"url": "https://anna:hunter2@policy.test"}, "must not contain a user name or password"),
        ({"url": "{{ policy_url }}"}, "is a template"),
        ({"url": URL, "timeout": "11s"}, "11s is not between 10ms and 10s"),
        ({"url": URL, "failure_policy": "allow"}, "ignore"),
    ],
)
def test_invalid_settings(settings: dict[str, object], message: str) -> None:
    with pytest.raises(InvalidInput, match=message) as raised:
        check(settings)

    assert "hunter2" not in str(raised.value)
