"""The child process of `notifications.py`. Only this module imports Apprise.

It reads one job as JSON from standard input, and prints the reason for a failure or nothing. The
messages of Apprise and of exceptions quote tokens, so a reason has only codes and fixed texts.
"""

import contextlib
import json
import logging
import os
import re
import smtplib
import ssl
import sys
import urllib.error
import urllib.request
from typing import Any

from warren import tls
from warren.drivers.outbound import http_requests

TIMEOUT_SECONDS = 10
"""The wait for each answer. Apprise has 4, and some mail servers delay their greeting longer."""
_SCHEME = re.compile(r"([a-z][a-z0-9+.-]{0,19})://\S+", re.IGNORECASE)
_LOCAL_SCHEMES = frozenset({"syslog", "dbus", "kde", "qt", "glib", "gio", "gnome", "blink1"})
_TYPES = {"critical": "failure", "warning": "warning", "info": "success"}


def main() -> None:
    """Runs the job."""
    with contextlib.suppress(OSError):
        os.setpriority(os.PRIO_PROCESS, 0, 0)  # A manager runs before tasks, but this must not.
    tls.accept_common_cas()
    job = json.load(sys.stdin)
    found = _SCHEME.fullmatch(job["url"])
    if found is None:
        print("the value must be one URL without spaces, in the form SCHEME://...")
    else:
        print((_heartbeat if job.get("heartbeat") else _notify)(job, found[1].lower()))


def _heartbeat(job: dict[str, Any], scheme: str) -> str:
    if scheme not in ("http", "https"):
        return f"a heartbeat URL must start with https:// or http://, not {scheme}://"
    try:
        if not http_requests.origin_of(job["url"]).host or not job["url"].isascii():
            return "the URL needs a host, and percent-encoding for characters other than ASCII"
        if "@" in job["url"].split("/")[2]:
            return "a heartbeat URL cannot have a user or a password"
        if not job.get("check"):
            request, context = urllib.request.Request(job["url"]), ssl.create_default_context()
            http_requests.send(request, {}, context, TIMEOUT_SECONDS).close()
    except OSError as error:
        return _explain(error) or "the connection failed"
    except ValueError:
        return "the URL is malformed"
    return ""


def _notify(job: dict[str, Any], scheme: str) -> str:
    try:
        import apprise
    except ImportError:
        return "this manager lacks the Python package apprise; run site.yml"
    if authorities := ssl.get_default_verify_paths().cafile:
        os.environ.setdefault("REQUESTS_CA_BUNDLE", authorities)  # It has the site's own CAs.
    apprise.URLBase.socket_connect_timeout = apprise.URLBase.socket_read_timeout = TIMEOUT_SECONDS
    reasons = _Reasons()
    logging.getLogger("apprise").addHandler(reasons)
    # Icons would be links to github.com, and some URL options would read the manager's files.
    asset = apprise.AppriseAsset(
        app_id="Warren",
        app_desc="Warren",
        app_url="",
        image_url_mask="",
        image_url_logo="",
        image_path_mask=False,
        allow_path=(),
        async_mode=False,
    )
    sender = apprise.Apprise(asset=asset)
    service = None if scheme in _LOCAL_SCHEMES else sender.instantiate(job["url"], asset=asset)
    if service is None:
        return _refusal(scheme, apprise.plugins.N_MGR)
    if job.get("check"):
        return ""
    sender.add(service)
    kind = _TYPES[job["severity"]]
    if sender.notify(job["body"], job["title"], notify_type=kind, body_format="text"):
        return ""
    return reasons.first or f"{service.service_name} did not accept the message"


def _refusal(scheme: str, services: Any) -> str:
    if scheme in ("http", "https"):
        return f"{scheme}:// names no known service; for a plain webhook, use jsons:// or json://"
    if scheme not in services:
        return f"unknown notification scheme {scheme}://; use an Apprise URL, such as slack://..."
    if scheme in _LOCAL_SCHEMES or not services[scheme].enabled:
        return f"the notification scheme {scheme}:// is not supported"
    return f"the URL is not valid for {services[scheme].service_name}; see Apprise's documentation"


class _Reasons(logging.Handler):
    """Finds the cause of a failure, which Apprise only logs."""

    first = ""

    def emit(self, record: logging.LogRecord) -> None:
        status = re.search(r"error=(\d{3})\b", record.getMessage())
        reason = f"HTTP status {status[1]}" if status else _explain(sys.exception())
        self.first = self.first or reason


def _explain(error: BaseException | None) -> str:
    match error:
        case None:
            return ""
        case urllib.error.HTTPError():
            return f"HTTP status {error.code}"
        case smtplib.SMTPResponseException():
            return f"SMTP status {error.smtp_code}"
        case smtplib.SMTPRecipientsRefused():
            return "the mail server refused the recipient"
        case smtplib.SMTPNotSupportedError():
            return "the mail server does not offer STARTTLS or authentication"
        case ssl.SSLCertVerificationError():
            return f"the server's certificate is not trusted: {error.verify_message}"
        case TimeoutError():
            return "the server did not respond in time"
        case OSError(errno=int(), strerror=str(text)):
            return f"the connection failed: {text}"
        case _:
            return _explain(error.__cause__ or error.__context__)


if __name__ == "__main__":
    main()
