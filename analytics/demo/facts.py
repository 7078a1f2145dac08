"""Defines every pattern that is planted in the demo's synthetic run history.

The generator builds the history from these values, the manual describes them, and tests keep all
three consistent. Times are UTC, and day 0 is the first day of the history.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

NAMESPACE: Final = "demo"
SEED: Final = 20_260_131
DAYS: Final = 90
SPREAD: Final = 0.12
"""Standard deviation of the logarithm of run durations, which gives about 12% variation."""
LATENESS_S: Final = 0.05
"""Default mean start delay of demo runs."""
FAILURE_SHARE: Final = 0.005
"""Default fraction of demo runs that fail."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DemoJob:
    """A job in the demo's synthetic history.

    Attributes:
        name: the job's name in the `demo` namespace.
        schedule: a cron expression, in UTC.
        duration_s: the median run duration.
        fact: the pattern planted in the job's history, or `noise` if there is none.
        window: how long after a fire time the job may start, as a duration such as `45m`.
        description: the job's description. A note that the history is synthetic is added to it.
        attempts: the most attempts that a run makes.
    """

    name: str
    schedule: str
    duration_s: float
    fact: str
    description: str = ""
    window: str = "0s"
    attempts: int = 1


BEST_HOUR: Final = DemoJob(
    name="report-build",
    schedule="0 * * * *",
    duration_s=60.0,
    fact="best-hour",
    description="Builds a report every hour: fastest at 05:00, slowest at 14:00.",
)
GOOD_HOUR: Final = 5
GOOD_DURATION_S: Final = 20.0
GOOD_FAILURE_SHARE: Final = 0.0
BAD_HOUR: Final = 14
BAD_DURATION_S: Final = 240.0
BAD_FAILURE_SHARE: Final = 0.3

HERD_HOUR: Final = 2
HERD_WINDOW: Final = "45m"
HERD_OTHER_HOURS: Final = (3, 4, 6, 7, 8, 9, 10, 11, 12, 13, 15, 16)
HERD_FACTOR: Final = 3.0
HERD_LATENESS_STEP_S: Final = 5.0
"""In the herd's hour, the first job starts this many seconds late, the second twice that, etc."""
HERD: Final = tuple(
    DemoJob(
        name=f"export-{team}",
        schedule=f"0 {HERD_HOUR},{hour} * * *",
        duration_s=45.0,
        fact="herd",
        window=HERD_WINDOW,
        description=f"Exports {team} at 02:00 with eleven other jobs, and alone at {hour:02}:00.",
    )
    for team, hour in zip(
        (
            *("billing", "catalog", "clicks", "customers", "inventory", "leads"),
            *("orders", "partners", "prices", "returns", "shipping", "tickets"),
        ),
        HERD_OTHER_HOURS,
        strict=True,
    )
)

DRIFT: Final = DemoJob(
    name="index-rebuild",
    schedule="20 */2 * * *",
    duration_s=120.0,
    fact="drift",
    description="Rebuilds an index that grows: from day 40 on it takes 1 % longer every day.",
)
DRIFT_FROM_DAY: Final = 40
DRIFT_A_DAY: Final = 0.01

CAUSE: Final = DemoJob(
    name="ledger-sync",
    schedule="*/15 * * * *",
    duration_s=8.0,
    fact="dependency",
    description="Reads the ledger; fails during three outages, which payments-sync shares.",
)
DEPENDENT: Final = DemoJob(
    name="payments-sync",
    schedule="*/15 * * * *",
    duration_s=14.0,
    fact="dependency",
    description="Needs the ledger: it fails whenever ledger-sync is down.",
)
OUTAGES: Final = ((12, 9 * 60, 120), (37, 22 * 60, 180), (71, 13 * 60, 90))
"""Outages as (day, start minute of the day, length in minutes). Every run due in one fails."""
CAUSE_ERROR: Final = "connection refused: ledger.internal"

WEEKEND: Final = DemoJob(
    name="traffic-rollup",
    schedule="10 * * * *",
    duration_s=90.0,
    fact="weekend",
    description="Rolls up web traffic: three times as fast on Saturdays and Sundays.",
)
WEEKEND_FACTOR: Final = 1 / 3

NOISE: Final = tuple(
    DemoJob(
        name=name,
        schedule=schedule,
        duration_s=duration_s,
        fact="noise",
        description=(
            "This job's history is random noise: any pattern that a tool finds in it is chance."
        ),
    )
    for name, schedule, duration_s in (
        ("cache-warm", "5,35 * * * *", 4.0),
        ("feed-poll", "7,37 * * * *", 11.0),
        ("geo-refresh", "25 * * * *", 33.0),
        ("mail-digest", "12,42 * * * *", 6.0),
        ("stock-check", "18,48 * * * *", 19.0),
        ("thumbnail-sweep", "50 * * * *", 75.0),
    )
)

JOBS: Final = (BEST_HOUR, *HERD, DRIFT, CAUSE, DEPENDENT, WEEKEND, *NOISE)
SYNTHETIC: Final = "SYNTHETIC history of the demo, made by a seeded generator; it never ran."
"""The end of every demo job's description."""

# The remaining jobs belong only to the demo company, which describes them in its own data file.

FAILING_HOUR: Final = DemoJob(
    name="price-feed", schedule="40 */2 * * *", duration_s=25.0, fact="failing-hour"
)
FAILING_HOUR_AT: Final = 18
FAILING_HOUR_SHARE: Final = 0.4

SLOW_HOUR: Final = DemoJob(
    name="fraud-scoring", schedule="30 * * * *", duration_s=50.0, fact="slow-hour"
)
SLOW_HOUR_AT: Final = 9
SLOW_HOUR_FACTOR: Final = 4.0

TRANSIENT: Final = DemoJob(
    name="parcel-tracking", schedule="45 * * * *", duration_s=9.0, fact="transient", attempts=2
)
TRANSIENT_SHARE: Final = 0.12
"""Fraction of first attempts that fail."""
TRANSIENT_RECOVERY: Final = 0.7
"""Fraction of second attempts that succeed."""

PERMANENT: Final = DemoJob(
    name="address-check", schedule="55 * * * *", duration_s=7.0, fact="permanent", attempts=5
)
PERMANENT_SHARE: Final = 0.04
"""Fraction of runs in which every attempt fails."""

LOAD: Final = DemoJob(name="orders-load", schedule="15 0 * * *", duration_s=190.0, fact="noise")
LOAD_ROWS: Final = 120_000
LOAD_SPREAD: Final = 0.04
LOAD_EMPTY_NIGHTS: Final = 2
"""The load succeeds on these last nights in its usual time, but writes no rows."""
LOAD_FAILED_NIGHTS_AGO: Final = 5
LOAD_LOGGED_NIGHTS: Final = 14

COMMANDS: Final = (
    DemoJob(name="database-backup", schedule="10 3 * * *", duration_s=840.0, fact="noise"),
    DemoJob(name="warehouse-vacuum", schedule="30 4 * * *", duration_s=280.0, fact="noise"),
    LOAD,
)
"""Jobs that are commands rather than HTTP requests. None of them fails at random."""

NEIGHBOUR: Final = DemoJob(
    name="search-reindex", schedule="50 21 * * 1,3,5", duration_s=280.0, fact="noise"
)
CONFLICT: Final = DemoJob(
    name="margin-report", schedule="52 21 * * *", duration_s=80.0, fact="conflict"
)
CONFLICT_FACTOR: Final = 3.0
"""How many times as long the job takes on the nights on which its neighbour is running."""

COMPANY_JOBS: Final = (
    *(*JOBS, FAILING_HOUR, SLOW_HOUR, TRANSIENT, PERMANENT, *COMMANDS[:2]),
    *(NEIGHBOUR, CONFLICT, LOAD),
)
