"""A channel that appends notifications to a file on the node: `logfile:///var/log/ops.log`."""

from __future__ import annotations

import json
from pathlib import Path
from urllib.parse import urlsplit

from chronos_cron.plugin import NotificationContent


def send(address: str, note: NotificationContent) -> None:
    """Write one line of JSON."""
    line = {"id": note.id, "news": note.news, "title": note.title, "text": note.text}
    with Path(urlsplit(address).path).open("a", encoding="utf-8") as file:
        file.write(json.dumps(line) + "\n")
