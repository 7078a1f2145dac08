"""What the runs of two versions tell, and what a rule makes of that."""

from __future__ import annotations

import numpy as np
import pyarrow as pa
import pytest

from analytics.stats.canary import compare, verdict
from engine.model.jobs.canary import Canary, CanaryRule

HOUR = 3_600_000_000
CANARY = Canary(
    base=1,
    version=2,
    rule=CanaryRule(steps=(20, 50), good_runs=10, after_us=24 * HOUR),
    begun_us=(0,),
)


def dealt(
    canary: Canary,
    runs: int,
    *,
    fail: tuple[float, float] = (0, 0),
    take_ms: tuple[float, float] = (1_000, 1_000),
    seed: int = 1,
) -> pa.Table:
    """Runs of which so many fail, and that take about so long: by the version before, and the new.

    One begins each minute.
    """
    chance = np.random.default_rng(seed)
    is_new = np.array([canary.takes(run) for run in range(runs)], dtype=bool)
    return pa.table(
        {
            "is_new": is_new,
            "went_well": chance.random(runs) >= np.where(is_new, *fail[::-1]),
            "took_ms": np.where(is_new, *take_ms[::-1]) * np.exp(chance.normal(0, 0.3, runs)),
            "started_us": np.arange(runs) * HOUR // 60,
        }
    )


def first_worse(canary: Canary, table: pa.Table) -> int:
    """The number of runs of the new version after which it is called worse; 0: it never is."""
    for runs in range(1, len(table) + 1):
        if compare(canary, table.slice(0, runs)).worse:
            return int(np.count_nonzero(table["is_new"].to_numpy()[:runs]))
    return 0


@pytest.mark.parametrize(
    ("share", "fail", "take_ms", "most"),
    [
        (10, (0, 1), (1_000, 1_000), 3),
        (50, (0, 1), (1_000, 1_000), 5),
        (20, (0.01, 0.21), (1_000, 1_000), 60),
        (20, (0.01, 0.01), (1_000, 2_000), 40),
    ],
)
def test_a_worse_version_is_seen_after_few_of_its_runs(
    share: int, fail: tuple[float, float], take_ms: tuple[float, float], most: int
) -> None:
    canary = Canary(base=1, version=2, rule=CanaryRule(steps=(share,)), begun_us=(0,))
    assert 0 < first_worse(canary, dealt(canary, 400, fail=fail, take_ms=take_ms)) <= most


@pytest.mark.parametrize("seed", range(3))
def test_a_version_like_the_one_before_is_not_called_worse_however_often_one_looks(
    seed: int,
) -> None:
    assert first_worse(CANARY, dealt(CANARY, 300, fail=(0.2, 0.2), seed=seed)) == 0


def test_what_hits_both_versions_is_no_fault_of_the_new_one() -> None:
    canary = Canary(base=1, version=2, rule=CANARY.rule, begun_us=(0, 10 * HOUR))
    early = dealt(CANARY, 600)
    late = dealt(Canary(base=1, version=2, rule=CanaryRule(steps=(50,)), begun_us=(0,)), 1_200)
    both = pa.concat_tables([early, late.slice(600)])
    # An outage while the new version has half of the runs, of which it had a fifth before.
    well = both["started_us"].to_numpy() < 15 * HOUR
    found = compare(canary, both.set_column(1, "went_well", pa.array(well)))
    assert found.new.failed > 100
    assert not found.worse


def test_a_version_that_takes_longer_is_worse_only_where_that_matters() -> None:
    long = dealt(CANARY, 400, take_ms=(1_000, 3_000))
    assert "the median run takes 2.88 s, compared with 1.01 s before" in compare(CANARY, long).worse
    lets = Canary(base=1, version=2, rule=CanaryRule(steps=(20,), may_take=0), begun_us=(0,))
    assert not compare(lets, long).worse
    assert not compare(CANARY, dealt(CANARY, 400, take_ms=(5, 50))).worse, "45 ms hurt nobody"


def judged(table: pa.Table, canary: Canary = CANARY, at: int = HOUR) -> bool | None:
    decided = verdict(canary, compare(canary, table), at)
    return decided and decided[0]


def test_a_step_ends_after_so_many_good_runs_of_its_own() -> None:
    assert judged(dealt(CANARY, 40)) is None
    assert judged(dealt(CANARY, 60)) is True
    next_step = Canary(base=1, version=2, rule=CANARY.rule, begun_us=(0, HOUR))
    assert judged(dealt(CANARY, 60), next_step) is None


def test_time_alone_ends_a_step_that_went_well_and_none_without_a_run() -> None:
    assert judged(dealt(CANARY, 9), at=23 * HOUR) is None
    assert judged(dealt(CANARY, 9), at=24 * HOUR) is True
    assert judged(dealt(CANARY, 0), at=24 * HOUR) is None


def test_only_people_take_back_what_the_rule_leaves() -> None:
    fails = dealt(CANARY, 60, fail=(0, 1))
    assert judged(fails) is False
    leaves = CanaryRule(steps=(20,), rolls_back=False)
    assert judged(fails, Canary(base=1, version=2, rule=leaves, begun_us=(0,))) is None


def test_few_runs_tell_little() -> None:
    side = compare(CANARY, dealt(CANARY, 12)).new
    assert side.success is not None
    assert (side.success.value, side.success.low < 0.5) == (1.0, True)
    assert side.median_ms is None
