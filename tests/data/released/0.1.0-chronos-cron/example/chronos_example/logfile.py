"""Notifications as lines of a file on the node that sends them: `logfile:///var/log/ops.log`."""

from __future__ import annotations

import json
from pathlib import Path
from urllib.parse import urlsplit

from app.notify.sending import Note


def send(address: str, note: Note) -> None:
    """Write one line of JSON."""
    line = {"id": note.id, "news": note.news, "title": note.title, "text": note.text}
    with Path(urlsplit(address).path).open("a", encoding="utf-8") as file:
        file.write(json.dumps(line) + "\n")
