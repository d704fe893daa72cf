"""Tests reading HEALTHCHECK and EXPOSE from the config of an image."""

from datetime import timedelta

import pytest
from warren.model.image_settings import TEXT_MAX, ImageSettings, from_config


def test_durations_are_in_nanoseconds():
    check = {"Test": ["CMD", "ok"], "Interval": 1_500_000_000, "Timeout": -1, "Retries": 2}

    assert from_config({"Healthcheck": check, "ExposedPorts": {"80/tcp": {}}}) == ImageSettings(
        test=("CMD", "ok"), interval=timedelta(seconds=1.5), retries=2, ports=("80/tcp",)
    )


@pytest.mark.parametrize(
    "config",
    [
        {"Healthcheck": "ok"},
        {"Healthcheck": {"Test": "ok"}},
        {"Healthcheck": {"Test": [1]}},
        {"Healthcheck": {"Test": ["\ud800"]}},
        {"Healthcheck": {"Test": ["CMD", "x" * TEXT_MAX]}},
        {"Healthcheck": {"Interval": "5s"}},
        {"Healthcheck": {"Interval": 10**40}},
        {"ExposedPorts": ["80"]},
    ],
)
def test_malformed_settings_are_unknown(config):
    assert from_config(config) is None
