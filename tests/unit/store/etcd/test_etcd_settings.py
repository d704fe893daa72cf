"""Tests the parsing of etcd.toml."""

import pytest
from warren.model.errors import InvalidInput
from warren.store.etcd import settings
from warren.store.etcd.settings import EtcdSettings

VALID = 'endpoints = ["a"]\nprefix = "/p"\n'


def load(tmp_path, text, encoding="utf-8"):
    (tmp_path / "etcd.toml").write_bytes(text.encode(encoding))
    return settings.load(tmp_path / "etcd.toml")


def test_endpoints_and_the_prefix_are_normalized(tmp_path):
    text = 'endpoints = [" A ", "HTTPS://a:2379/", "[::1]:1", "http://b"]\r\nprefix = "/p/"\r\n'

    assert load(tmp_path, text, "utf-8-sig") == EtcdSettings(
        endpoints=("https://a:2379", "https://[::1]:1", "http://b:2379"), prefix="/p"
    )


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ('prefix = "/p"', "endpoints must list at least one URL"),
        ('endpoints = "a"', "endpoints must be a list of URLs"),
        ('endpoints = ["a,b"]', "endpoint 'a,b' must look like"),
        ('endpoints = ["a:port"]', "endpoint 'a:port' must look like"),
        ('endpoints = ["https://user:secret@a"]', "endpoint 'a' must look like"),
        ('endpoints = ["a"]\nprefix = "/"', "prefix must be"),
        (VALID + 'user = "u"', "unknown key user"),
        (VALID + 'username = "u"', "username and password must be set together"),
        (VALID + "lease_seconds = 0", "lease_seconds must be a number from 1 to 60"),
        ('endpoints = ["http://a"]\nprefix = "/p"\nca_file = "/c"', "start with https://"),
    ],
)
def test_an_invalid_setting_is_named(tmp_path, text, reason):
    with pytest.raises(InvalidInput, match=reason):
        load(tmp_path, text)


def test_another_encoding_is_named(tmp_path):
    with pytest.raises(InvalidInput, match="must be encoded in UTF-8"):
        load(tmp_path, VALID, "utf-16")
