"""The Chronos release version and the highest Raft log format level that it supports."""

VERSION = "0.3.0.dev0"
"""Ends in `.dev0` between releases. A test checks that the copies in packaging files match it."""

BUILT_US = 1_798_761_600_000_000
"""The first day of the release month. A clock that shows an earlier time is wrong."""

LEVEL = 8
"""The highest log format level that this build supports. See `engine/state/levels.py`."""

OLDEST_LEVEL = 7
"""The lowest log format level that a live node may have. Stored logs may have any level."""
