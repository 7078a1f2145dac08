"""The `chronosctl cluster cold-storage` commands, for archived attempts of old runs."""

from __future__ import annotations

from typing import Final

from app.cli.resources import add_status, commands_of

app = commands_of(
    "depot",
    "depots",
    ("place", "after", "enabled"),
    "Manage cold storage: buckets or directories that archive the attempts of old runs.",
)
COLUMNS: Final = ("depot", "state", "first_day", "last_day", "attempts", "size_bytes", "fault")
add_status(app, "depot", COLUMNS, "Show which days are archived in each cold storage location.")
