"""All other services, by Apprise: Matrix, Signal, SMS and a hundred more, at its own addresses.

It runs as a process of its own: to load all that it knows takes seconds.
"""

from __future__ import annotations

import json
import logging
import subprocess
import sys
from typing import Final

from app.notify.markup import break_mentions_and_links, escape_markdown
from app.notify.sending import CARRIERS, Note, Undelivered
from engine.core.extras import lacks
from engine.core.program import program
from engine.model.incident import News

TIMEOUT_S: Final = 180.0
MARKDOWN_SCHEMES: Final = frozenset({"discord", "guilded", "mmost", "mmosts", "revolt", "zulip"})
"""Services that render Markdown although Apprise passes plain text to them unescaped."""


@CARRIERS.register("apprise")
def send(address: str, note: Note) -> None:
    """Send one message."""
    if lacking := lacks("notify"):
        raise Undelivered(lacking)
    kind = "success" if note.news is News.RESOLVED else "failure"
    given = json.dumps({"address": address, "kind": kind, **escaped_message(address, note)})
    command = program(__name__)
    try:
        done = subprocess.run(
            command, input=given, capture_output=True, text=True, timeout=TIMEOUT_S, check=False
        )
    except subprocess.TimeoutExpired:
        raise Undelivered(f"no end after {TIMEOUT_S:.0f} s") from None
    if done.returncode:
        raise Undelivered(done.stderr.strip().rpartition("\n")[2] or "the service did not take it")


def escaped_message(address: str, note: Note) -> dict[str, str]:
    """The title and body. Apprise escapes formatting for most services, but never mentions."""
    is_markdown = address.partition(":")[0].lower() in MARKDOWN_SCHEMES
    escape = escape_markdown if is_markdown else break_mentions_and_links
    return {"title": escape(note.title), "body": escape(note.text, note.links)}


def _main() -> None:
    """Send what stands at standard input; the last line of standard error says why not."""
    import apprise

    given = json.load(sys.stdin)
    service = apprise.Apprise()
    if not service.add(given["address"]):
        sys.exit("Apprise knows no such address")
    said = ["the service did not take it"]
    is_sent = service.notify(
        title=given["title"],
        body=given["body"],
        body_format=apprise.NotifyFormat.TEXT,  # escaped for services that expect HTML
        notify_type=given["kind"],
        log_callback=lambda entry, _: said.append(entry.message),
        log_level=logging.WARNING,
    )
    sys.exit(0 if is_sent else said[-1])


if __name__ == "__main__":
    _main()
