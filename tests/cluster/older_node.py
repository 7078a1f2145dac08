"""A node as the build before this one: `python -m tests.cluster.older_node [serve's arguments]`.

It understands the log up to the level before this build's, says so, and stops at an entry of a
later one: nodes of this build beside it must hold back what came since.
"""

from __future__ import annotations

from app import control, room_settings, status
from app.cli import serve
from engine.core import version
from engine.state import entry, view

if __name__ == "__main__":
    version.LEVEL -= 1
    room_settings.LEVEL = control.LEVEL = view.LEVEL = entry.LEVEL = version.LEVEL
    room_settings.VERSION = control.VERSION = status.VERSION = "0.1.0"
    serve.main()
