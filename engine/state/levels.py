"""The table of differences between log format levels, with one name for each.

An entry is applied by the rules of the level that it records, so that an old log replays to the
same state. Code asks for a difference by name, and never compares levels itself:

- a decision reads `context.rules`, and a function without a context reads `state.rules`;
- a proposer reads `view.rules()`, which has only the differences that live nodes can have.

A command that a level introduced declares that itself, in `Command.LEVEL`.
"""

from __future__ import annotations

from functools import cache
from typing import Final

from engine.state.migrations.levels import ReplayRules


class LiveRules:
    """Which of the differences above `OLDEST_LEVEL` apply at one level."""

    def __init__(self, level: int):
        # Not released yet.
        self.hides_passwords_in_audit: Final = level >= 8
        self.fails_workflows_with_lost_outputs: Final = level >= 8
        self.keeps_working_folders: Final = level >= 8
        self.follows_renames_in_texts: Final = level >= 8
        self.has_only_current_records: Final = level >= 8
        self.keeps_deleted_jobs: Final = level >= 8
        self.seals_job_credentials: Final = level >= 8
        self.runs_lines_after_outages: Final = level >= 8
        self.remembers_released_machines: Final = level >= 8
        self.conditions_guard_steps: Final = level >= 8
        self.has_one_table_of_defaults: Final = level >= 8
        self.has_vault_wildcards: Final = level >= 8
        self.holds_back_built_in_alerts: Final = level >= 8
        self.notes_emptied_backups: Final = level >= 8
        self.has_declared_handlers: Final = level >= 8
        self.notes_abandoned_events: Final = level >= 8


class Rules(LiveRules, ReplayRules):
    """Which of all differences between log format levels apply at one level."""

    def __init__(self, level: int):
        LiveRules.__init__(self, level)
        ReplayRules.__init__(self, level)


@cache
def rules_at(level: int) -> Rules:
    """Return the rules of a log format level."""
    return Rules(level)
