"""The version of Chronos and the level of its log format."""

VERSION = "0.1.2"
"""Unique to each release. `tests/tidy/test_version.py` checks the copies in packaging files."""

BUILT_US = 1_796_083_200_000_000
"""The first of the month of the release: a clock that shows less is wrong."""

LEVEL = 4
"""Up to where this build understands the log; `engine/state/features.py` says what needs which.

0: all that was there before levels were counted.
1: dialects, clock-change policies, bounds, drawn windows, catch-up windows, calendars, pauses,
   backfills, and superseded fire times in edits.
2: attempts that a living dispatcher lost; snapshots in lines (`engine/state/snapshot.py`); enabling
   and backfills by a generation.
3: entries that say by which level's rules they are decided (`engine/state/entry.py`): attempts that
   end with a cancelled run, the version that sent an attempt, runs that end with a disabled job,
   fire times in line, waits that a target asks for, answers after which nothing is tried again; a
   time of the log that can be set back (`engine/state/rules/time.py`); what was sent under a
   caller's key; edits that change nothing make no version; redrives.
4: the rules of release 0.1.2, which `engine/state/rules` applies where `context.level >= 4`.
"""

RELEASED_LEVEL = 2
"""Up to where the first release understands the log, and so every node, whatever it runs."""
