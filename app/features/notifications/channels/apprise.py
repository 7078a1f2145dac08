"""Channel for the services that Apprise supports: Matrix, Signal, SMS and about 100 more.

Addresses are Apprise URLs. Apprise runs in a separate process, because loading all of its plugins
takes seconds.
"""

from __future__ import annotations

import logging
import re
import subprocess
import sys
from functools import lru_cache
from pathlib import Path
from typing import Any, Final

import msgspec

from app.features.notifications.fitting import brief, fitted
from app.features.notifications.http_delivery import error_for_status
from app.features.notifications.markup import (
    break_mentions_and_links,
    escape_markdown,
    utf16_length,
)
from app.features.notifications.on_call_services import on_call_service
from app.features.notifications.sending import (
    CHANNEL_BACKENDS,
    Attachment,
    NotificationContent,
    Operation,
    Undelivered,
    current_route,
)
from engine.core.extras import missing_extra as lacks
from engine.core.program import program
from engine.dispatch.egress import Route
from engine.dispatch.http.response_headers import parse_response_metadata
from engine.model.incident import NotificationReason

TIMEOUT_S: Final = 180.0
MARKDOWN_SCHEMES: Final = frozenset({"discord", "guilded", "mmost", "mmosts", "revolt", "zulip"})
"""Services that render Markdown although Apprise passes plain text to them unescaped."""
SMS_LENGTH: Final = 160
LONG_SMS_SCHEMES: Final = frozenset(
    {
        *("cm", "eight00com", "exotel", "kaleyra", "klr", "mobilemessage", "mobilemsg", "octopush"),
        *("smpp", "smpps", "smseagle", "smseagles", "smstunnel", "sparetext", "sparetexts"),
        *("telesign", "teltonika", "teltonikas", "textbee"),
    }
)
"""SMS gateways whose plugins allow more than the length of one SMS."""
TITLE_MARKUP: Final = {"html": "<b></b><br />\r\n", "markdown": "# \r\n", "text": "\r\n"}
"""What Apprise adds to a title that it puts into the body, by the format of the body."""
ALERT_APIS: Final = {
    ("opsgenie", "us"): "https://api.opsgenie.com/v2/alerts",
    ("opsgenie", "eu"): "https://api.eu.opsgenie.com/v2/alerts",
    ("jira", "us"): "https://api.atlassian.com/jsm/ops/integration/v2/alerts",
    ("jira", "eu"): "https://api.atlassian.com/jsm/ops/integration/v2/alerts",
}
UNDELIVERED: Final = 3
"""Exit status of the Apprise process after it has written an `_AppriseFailure`."""
_UNKNOWN_ADDRESS: Final = "Apprise does not recognize this address"


class _AppriseRequest(msgspec.Struct):
    """The message that the Apprise process reads from its standard input."""

    address: str
    note: NotificationContent
    kind: str
    route: Route


class _AppriseFailure(msgspec.Struct):
    """The last line that the Apprise process writes to standard error if a message is not sent."""

    reason: str
    is_address_unusable: bool
    requests: list[tuple[int, str]]
    """The failed HTTP requests; see `Confinement.failures`."""

    def error(self) -> Undelivered:
        """Return the error to raise, which is permanent only if that of every request is."""
        errors = [
            error_for_status(self.reason, status, parse_response_metadata({"Retry-After": wait}))
            for status, wait in self.requests
        ]
        is_rejected = bool(errors) and all(error.is_final for error in errors)
        return Undelivered(
            self.reason,
            is_final=self.is_address_unusable or is_rejected,
            retry_after_us=max((error.retry_after_us for error in errors), default=0),
        )


@CHANNEL_BACKENDS.register("apprise")
def send(address: str, note: NotificationContent) -> None:
    """Send one notification through an Apprise subprocess."""
    if missing_extra := lacks("notify"):
        raise Undelivered(missing_extra)
    files = tuple(file for file in note.attachments if not file.is_mail_only)
    if empty := [file.name for file in files if not file.data]:  # Apprise would send nothing at all
        note = note._replace(text=f"{note.text}\n\nEmpty, and not attached: {', '.join(empty)}")
        files = tuple(file for file in files if file.data)
    for url, kind in _calls(address, note):
        try:
            _run(_request(url, kind, note, files))
        except Undelivered as error:
            if not (files and error.is_final):
                raise
            names = ", ".join(file.name for file in files)
            text = f"The service refused {names}, so nothing is attached.\n\n{note.text}"
            _run(_request(url, kind, note._replace(text=text), ()))


def _request(
    address: str, kind: str, note: NotificationContent, files: tuple[Attachment, ...]
) -> _AppriseRequest:
    note = note._replace(document={"event": note.document.get("event")}, html="", attachments=files)
    return _AppriseRequest(address, note, kind, current_route())


@lru_cache(256)
def takes_attachments(scheme: str) -> bool:
    """Return whether Apprise can send files to a service. The first call blocks for seconds.

    Raises:
        Undelivered: Apprise is not installed, or did not respond.
    """
    if missing_extra := lacks("notify"):
        raise Undelivered(missing_extra)
    try:
        done = subprocess.run(
            program(__name__, scheme), capture_output=True, timeout=TIMEOUT_S, check=True
        )
    except subprocess.SubprocessError, OSError:
        raise Undelivered(f"Apprise could not check whether {scheme}:// carries files") from None
    return done.stdout.strip().endswith(b"True")


def _calls(address: str, note: NotificationContent) -> list[tuple[str, str]]:
    """Return the addresses and Apprise's message types that carry out a notification."""
    service = on_call_service(address)
    if service is None:
        return [(address, "success" if note.news is NotificationReason.RESOLVED else "failure")]
    closing = []
    if service.key:  # of two parameters with one name, Apprise uses the last
        address = f"{address.strip()}{'&' if '?' in address else '?'}{service.key}={note.thread}"
        closing = [(f"{address}&{service.closing}", "success")]
    match note.operation:
        case Operation.OPEN | Operation.UPDATE:
            return [(address, "failure")]
        case Operation.RESOLVE:
            return closing
        case Operation.TEST:
            return [(address, "failure"), *closing]
    if service.takes_notices or re.search(r"[?&]action=(trigger|new)", address):
        return [(address, "info")]
    reason = "this service accepts only incidents and urgent notifications; use another channel"
    raise Undelivered(reason, is_final=True)


def _run(order: _AppriseRequest) -> None:
    payload = msgspec.json.encode(order, enc_hook=str).decode()
    command = program(__name__)
    try:
        done = subprocess.run(
            command, input=payload, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired:
        raise Undelivered(f"Apprise did not finish within {TIMEOUT_S:.0f} s") from None
    last_line = done.stderr.strip().rpartition("\n")[2]
    if done.returncode == UNDELIVERED:
        raise msgspec.json.decode(last_line, type=_AppriseFailure).error()
    if done.returncode:
        raise Undelivered(last_line or f"Apprise exited with status {done.returncode}")


def escaped_message(address: str, note: NotificationContent) -> dict[str, str]:
    """Return the escaped title and body of a notification for Apprise.

    Apprise escapes formatting for most services, but never mentions. It also encodes the subject
    of an email, but leaves text that looks like an encoded word as it is.
    """
    is_markdown = address.partition(":")[0].lower() in MARKDOWN_SCHEMES
    escape = escape_markdown if is_markdown else break_mentions_and_links
    title = escape(note.title).replace("=?", "=\N{ZERO WIDTH SPACE}?")
    return {"title": title, "body": escape(note.text, note.links)}


def _fits(plugin: Any, message: dict[str, str]) -> bool:
    """Return whether a message is within a plugin's limits, once Apprise has converted it."""
    from apprise import NotifyBase, NotifyFormat
    from apprise.conversion import convert_between

    convert: Any = convert_between  # it has no annotations
    body_format = plugin.resolve_format(NotifyFormat.TEXT)
    has_title_field = plugin.title_maxlen > 0
    if has_title_field and utf16_length(message["title"]) > plugin.title_maxlen:
        return False
    if plugin.body_maxlen == NotifyBase.body_maxlen:  # the plugin knows of no limit
        return True
    body = convert(NotifyFormat.TEXT, body_format, message["body"])
    if not has_title_field or plugin.overflow_amalgamate_title:
        title = convert(NotifyFormat.TEXT, body_format, message["title"])
        body = title + TITLE_MARKUP[body_format] + body
    lengths = map(utf16_length, (body, plugin.dialect_convert(body, body_format)))
    return bool(max(lengths) <= plugin.body_maxlen)


def _fitted_message(plugin: Any, address: str, note: NotificationContent) -> dict[str, str]:
    """Return the title and body for a plugin, which is set to split a text that must stay whole."""
    from apprise import OverflowMode

    scheme = address.strip().partition(":")[0].lower()
    is_sms = plugin.body_maxlen <= SMS_LENGTH or scheme in LONG_SMS_SCHEMES
    is_written_by_user = note.document["event"] == "notification"
    if is_sms and is_written_by_user and plugin.overflow_mode == OverflowMode.UPSTREAM:
        plugin.overflow_mode = OverflowMode.SPLIT
        # At a line break, Apprise would send the title in an SMS of its own.
        note = note._replace(title="", text=": ".join(filter(None, (note.title, note.text))))
    if plugin.overflow_mode != OverflowMode.SPLIT:
        note = brief(note) if is_sms and not is_written_by_user else note
        note = fitted(note, lambda note: _fits(plugin, escaped_message(address, note)))
    return escaped_message(address, note)


def _print_attachment_support(scheme: str) -> None:
    from apprise.plugins import N_MGR

    sys.stdout.write(str(scheme in N_MGR and bool(N_MGR[scheme].attachment_support)))


def _main() -> None:
    """Send the message on standard input."""
    from app.features.notifications.confinement import Confinement

    order = msgspec.json.decode(
        sys.stdin.read(), type=_AppriseRequest, dec_hook=lambda _, path: Path(path)
    )
    confinement = Confinement(order.route)
    with confinement.installed():
        error = _notify(order)
    if error:
        is_unusable = error == _UNKNOWN_ADDRESS or bool(confinement.refusal)
        failure = _AppriseFailure(confinement.refusal or error, is_unusable, confinement.failures)
        sys.stderr.write(f"\n{msgspec.json.encode(failure).decode()}\n")
        sys.exit(UNDELIVERED)


def _notify(order: _AppriseRequest) -> str:
    """Send a message with Apprise, and return the error, or "" on success."""
    import apprise
    from apprise.attachment.memory import AttachMemory

    service = apprise.Apprise()
    if not service.add(order.address):
        return _UNKNOWN_ADDRESS
    plugin: Any = service[0]
    message = _fitted_message(plugin, order.address, order.note)
    if order.kind == "success" and plugin.secure_protocol in ("opsgenie", "jira") and plugin.alias:
        return _close_by_alias(plugin, message["body"])
    errors = ["the service did not accept the message"]
    attachment: Any = AttachMemory  # it has no annotations
    files = [attachment(file.data, file.name, file.media_type) for file in order.note.attachments]
    is_sent = service.notify(
        title=message["title"],
        body=message["body"],
        body_format=apprise.NotifyFormat.TEXT,  # escaped for services that expect HTML
        notify_type=order.kind,
        attach=files or None,
        log_callback=lambda entry, _: errors.append(entry.message),
        log_level=logging.WARNING,
    )
    return "" if is_sent else errors[-1]


def _close_by_alias(plugin: Any, note: str) -> str:
    """Close an alert in Opsgenie or Jira. Apprise closes only those that its own process opened."""
    import requests

    response = requests.post(
        f"{ALERT_APIS[plugin.secure_protocol, plugin.region_name]}/{plugin.alias}/close",
        params={"identifierType": "alias"},
        json={"source": "Chronos", "note": note},
        headers={"Authorization": f"GenieKey {plugin.apikey}"},
        timeout=plugin.request_timeout,
        verify=plugin.verify_certificate,
        allow_redirects=False,
    )
    return (
        "" if response.status_code < 300 else f"HTTP {response.status_code} when closing the alert"
    )


if __name__ == "__main__":
    if sys.argv[1:]:
        _print_attachment_support(sys.argv[1])
    else:
        _main()
