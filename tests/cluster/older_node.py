"""A node that imitates the first release.

Usage: `python -m tests.cluster.older_node [arguments]`. It reports that release's log format level
and stops at an entry of a later level, so current nodes in the same cluster must not use anything
newer.
"""

from __future__ import annotations

from app.cli import serve
from app.config import component_settings
from app.node import control, status
from engine.core import version
from engine.raft.pysync import handshake, members, visits
from engine.state import entry
from engine.state.view import cluster

if __name__ == "__main__":
    version.LEVEL = version.RELEASED_LEVEL
    component_settings.LEVEL = control.LEVEL = cluster.LEVEL = entry.LEVEL = version.LEVEL
    component_settings.VERSION = control.VERSION = status.VERSION = "0.1.0"
    # It gives its cluster no identity, and keeps the other nodes from doing so.
    handshake.hello_message = visits.hello_message = lambda _: {"type": "pre_vote_ok", "term": 0}
    members.automatic_changes = lambda *_: ()
    serve.main()
