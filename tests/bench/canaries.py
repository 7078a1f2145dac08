"""How soon a worse version is taken back, and how often one that is as good: on drawn runs."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

import numpy as np
import pyarrow as pa

from analytics.stats.canary import compare
from engine.model.jobs.canary import Canary, CanaryRule
from tests.bench.table import Row

RUNS: Final = 2_000
FAILS: Final = 0.05
"""What part of the runs of the version before fails."""
TAKES_MS, SPREAD = 1_000.0, 0.3
"""Its median; two of three runs take between 0.74 and 1.35 times as long."""
WORSE: Final = {
    "always fails": (1.0, 1.0),
    "fails 20 points more often": (FAILS + 0.2, 1.0),
    "takes twice as long": (FAILS, 2.0),
}
"""By what part of its runs fails, and how many times as long they take."""
EACH: Final = 0.02
"""It is looked after each run at first, and later when there are so many more."""


def canaries(times: int) -> Iterator[Row]:
    """So many of each kind, at a share of 10 %."""
    chance = np.random.default_rng(68)
    equal = [_taken_back(chance, FAILS, 1.0) for _ in range(times)]
    what = f"a version as good as the one before, {RUNS:,} runs: rolled back"
    yield Row(what, f"{np.count_nonzero(equal)} of {times:,}")
    for name, how in WORSE.items():
        after = [_taken_back(chance, *how) for _ in range(max(times // 10, 10))]
        seen = [runs or np.inf for runs in after]
        most = np.quantile(seen, 0.9, method="higher")
        what = f"one that {name}: rolled back after so many of its runs, median / nine of ten"
        yield Row(what, f"{np.median(seen):.0f} / {most:.0f}")


def _taken_back(chance: np.random.Generator, fails: float, longer: float) -> int:
    """After how many runs of the new version; 0: never."""
    canary = Canary(base=1, version=2, rule=CanaryRule(steps=(10,)), begun_us=(0,))
    is_new = np.array([canary.takes(run) for run in range(RUNS)])
    runs = pa.table(
        {
            "is_new": is_new,
            "went_well": chance.random(RUNS) >= np.where(is_new, fails, FAILS),
            "took_ms": TAKES_MS
            * np.where(is_new, longer, 1.0)
            * np.exp(chance.normal(0, SPREAD, RUNS)),
            "started_us": np.arange(RUNS),
        }
    )
    looked = 1
    while looked <= RUNS:
        if compare(canary, runs.slice(0, looked)).worse:
            return int(np.count_nonzero(is_new[:looked]))
        looked = max(looked + 1, int(looked * (1 + EACH)))
    return 0
