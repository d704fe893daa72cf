"""Gives labels, flags, variables and configuration files one form: dotted keys in lowercase."""

import re
import tomllib
from collections.abc import Iterator, Mapping
from typing import Any

import yaml

_TRUE = ("1", "t", "true", "on", "yes")
_KEYS_MAX = 20_000
"""The limit for one file. A few lines of YAML aliases can expand to any size."""


class Settings(dict[str, str]):
    """Values by dotted key. The empty key holds the value of the section itself."""

    def under(self, prefix: str) -> "Settings":
        """Returns the section with this key. It is empty if there is no such section."""
        return Settings(
            (key[len(prefix) + 1 :], value)
            for key, value in self.items()
            if key == prefix or key.startswith(f"{prefix}.")
        )

    def sections(self, prefix: str = "") -> dict[str, "Settings"]:
        """Returns the direct subsections of a section, by name."""
        found: dict[str, Settings] = {}
        for key, value in (self.under(prefix) if prefix else self).items():
            name, _, rest = key.partition(".")
            if name:
                found.setdefault(name, Settings())[rest] = value
        return found

    def flag(self, key: str, *, default: bool = False) -> bool:
        """Returns a boolean value."""
        return self[key].lower() in _TRUE if self.get(key) else default

    def is_enabled(self, key: str) -> bool:
        """Returns True if a section exists and is not set to false, as with `tls`."""
        section = self.under(key)
        return bool(section) and section.flag("", default=True)

    def listed(self, key: str) -> list[str]:
        """Returns a list, which is separated by commas or has keys such as `users[0]`."""
        texts = (text for name, text in self.items() if re.sub(r"\[\d+\]$", "", name) == key)
        return [item.strip() for text in texts for item in text.split(",") if item.strip()]

    def number(self, key: str) -> int:
        """Returns an integer, or 0 if the value is missing or is not one."""
        text = self.get(key, "")
        return int(text) if re.fullmatch(r"-?[0-9]{1,19}", text) else 0


def from_data(data: Any) -> Settings:
    """Flattens nested mappings. Raises ValueError if they are too large."""
    found = Settings()
    for count, (key, value) in enumerate(_pairs("", data)):
        if count > _KEYS_MAX:
            raise ValueError("too many keys")
        found[key] = value
    return found


def from_file(name: str, data: bytes) -> Settings | None:
    """Parses a TOML or YAML file. Returns None if it is invalid or is a template."""
    try:
        text = data.decode("utf-8-sig")
        parsed = tomllib.loads(text) if name.endswith(".toml") else yaml.safe_load(text)
        return from_data(parsed or {}) if isinstance(parsed, Mapping | None) else None
    except (ValueError, yaml.YAMLError, RecursionError):
        return None


def _pairs(key: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, Mapping) and value:
        for name, each in value.items():
            yield from _pairs(f"{key}.{str(name).strip().lower()}".lstrip("."), each)
    elif isinstance(value, list):
        for index, each in enumerate(value):
            yield from _pairs(f"{key}[{index}]", each)
    elif key:
        text = "" if value is None or value == {} else str(value).strip()
        yield key, text.lower() if isinstance(value, bool) else text
