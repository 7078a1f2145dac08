"""Channel for the services that Apprise supports: Matrix, Signal, SMS and about 100 more.

Addresses are Apprise URLs. Apprise runs in a separate process, because loading all of its plugins
takes seconds.
"""

from __future__ import annotations

import logging
import subprocess
import sys
from pathlib import Path
from typing import Final

import msgspec

from app.features.notifications.markup import break_mentions_and_links, escape_markdown
from app.features.notifications.sending import (
    CHANNEL_BACKENDS,
    NotificationContent,
    Undelivered,
    current_route,
)
from engine.core.extras import missing_extra as lacks
from engine.core.program import program
from engine.dispatch.egress import Route
from engine.model.incident import NotificationReason

TIMEOUT_S: Final = 180.0
MARKDOWN_SCHEMES: Final = frozenset({"discord", "guilded", "mmost", "mmosts", "revolt", "zulip"})
"""Services that render Markdown although Apprise passes plain text to them unescaped."""
PERMANENT_ERROR: Final = 3
"""Exit status of the Apprise process if the address is invalid or its host is not allowed."""
_UNKNOWN_ADDRESS: Final = "Apprise does not recognize this address"


class _AppriseRequest(msgspec.Struct):
    """The message that the Apprise process reads from its standard input."""

    address: str
    title: str
    body: str
    kind: str
    route: Route


@CHANNEL_BACKENDS.register("apprise")
def send(address: str, note: NotificationContent) -> None:
    """Send one notification through an Apprise subprocess."""
    if missing_extra := lacks("notify"):
        raise Undelivered(missing_extra)
    kind = "success" if note.news is NotificationReason.RESOLVED else "failure"
    order = _AppriseRequest(
        address, kind=kind, route=current_route(), **escaped_message(address, note)
    )
    payload = msgspec.json.encode(order, enc_hook=str).decode()
    command = program(__name__)
    try:
        done = subprocess.run(
            command, input=payload, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired:
        raise Undelivered(f"Apprise did not finish within {TIMEOUT_S:.0f} s") from None
    if done.returncode:
        reason = done.stderr.strip().rpartition("\n")[2] or (
            "the service did not accept the message"
        )
        raise Undelivered(reason, is_final=done.returncode == PERMANENT_ERROR)


def escaped_message(address: str, note: NotificationContent) -> dict[str, str]:
    """Return the escaped title and body of a notification for Apprise.

    Apprise escapes formatting for most services, but never mentions.
    """
    is_markdown = address.partition(":")[0].lower() in MARKDOWN_SCHEMES
    escape = escape_markdown if is_markdown else break_mentions_and_links
    return {"title": escape(note.title), "body": escape(note.text, note.links)}


def _main() -> None:
    """Send the message on standard input. On failure, stderr ends with the reason."""
    from app.features.notifications.confinement import Confinement

    order = msgspec.json.decode(
        sys.stdin.read(), type=_AppriseRequest, dec_hook=lambda _, path: Path(path)
    )
    confinement = Confinement(order.route)
    with confinement.installed():
        error = _notify(order)
    if error == _UNKNOWN_ADDRESS or (error and confinement.refusal):
        sys.stderr.write(f"{confinement.refusal or error}\n")
        sys.exit(PERMANENT_ERROR)
    sys.exit(error or 0)


def _notify(order: _AppriseRequest) -> str:
    """Send a message with Apprise, and return the error, or "" on success."""
    import apprise

    service = apprise.Apprise()
    if not service.add(order.address):
        return _UNKNOWN_ADDRESS
    errors = ["the service did not accept the message"]
    is_sent = service.notify(
        title=order.title,
        body=order.body,
        body_format=apprise.NotifyFormat.TEXT,  # escaped for services that expect HTML
        notify_type=order.kind,
        log_callback=lambda entry, _: errors.append(entry.message),
        log_level=logging.WARNING,
    )
    return "" if is_sent else errors[-1]


if __name__ == "__main__":
    _main()
