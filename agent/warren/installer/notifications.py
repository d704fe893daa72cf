"""Sets up a cluster's first notification channel, for `warren init --notify`.

The URL has a token, so it goes into a secret of the cluster, and not into the inventory.
"""

import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from warren.client.client import Client
from warren.model import declarations, manifest
from warren.model.errors import InvalidInput
from warren.model.notifications import NotificationChannel

SECRET = "notifications"


def read_url(text: str, variables: Mapping[str, Any]) -> str:
    """Returns the URL in `URL` or `@FILE`. Only a manager can tell whether Apprise accepts it."""
    if variables.get("warren_notifications") is not None:
        message = "the inventory sets warren_notifications, so add the channel there"
        raise InvalidInput(message, path="--notify")
    if text.startswith("@"):
        try:
            text = Path(text[1:]).expanduser().read_text(encoding="utf-8-sig")
        except OSError as error:
            raise InvalidInput(f"cannot read: {error.strerror}", path=text[1:]) from error
        except UnicodeDecodeError:
            raise InvalidInput("is not UTF-8 text", path=text[1:]) from None
    if not re.fullmatch(r"\w+://\S+", text.strip()):
        raise InvalidInput("must be an Apprise URL, such as ntfys://HOST/TOPIC", path="--notify")
    return text.strip()


def configure(client: Client, url: str, *, dry_run: bool) -> bool:
    """Stores the secret and the channel as one change, and tests a changed one. True if changed."""
    settings = client.get_cluster().spec.notifications
    if SECRET not in settings.secrets:
        settings = settings.with_channel(NotificationChannel(secret=SECRET))
    sections: declarations.Sections = {
        "secrets": [{"name": SECRET, "value": url}],
        "cluster": [{"notifications": manifest.to_dict(settings)}],
    }
    declaration = declarations.parse(sections, lambda _: b"")
    changed = client.apply_declaration(declaration, dry_run=dry_run).changed
    if changed and not dry_run:
        client.test_notification(SECRET)
    return changed
