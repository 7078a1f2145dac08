"""The Chronos release version and the highest Raft log format level that it supports."""

VERSION = "0.1.2"
"""The release version. A test checks that the copies in packaging files match it."""

BUILT_US = 1_796_083_200_000_000
"""The first day of the release month. A clock that shows an earlier time is wrong."""

LEVEL = 5
"""The highest log format level that this build supports. Each level adds features.

- 0: everything that existed before levels were introduced.
- 1: cron dialects, clock-change policies, schedule bounds, random start windows, catch-up windows,
  calendars, pauses, backfills, and superseded fire times in edits.
- 2: attempts lost by a dispatcher that is still alive; line-based snapshots; enabling and backfills
  tied to a schedule generation.
- 3: entries that record which level's rules apply to them; attempts that end when their run is
  cancelled; the job version that sent an attempt; runs that end when their job is disabled; queued
  fire times; retry delays requested by a target; responses that are never retried; setting the
  log's time back; digests of requests sent with an idempotency key; no new version for edits that
  change nothing; redrives.
- 4: the rules of release 0.1.2, which the state machine applies where `context.level >= 4`.
- 5: run contexts, admission before every first attempt, outcomes of fire times, declared inputs,
  reviews of job versions, the rule for resuming a workflow, reports that are sent to channels, and
  requests to delete or prune history.
"""

RELEASED_LEVEL = 2
"""The log format level of the first release, which every node therefore supports."""
