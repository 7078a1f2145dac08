"""Contract tests that every registered anomaly detector must pass."""

from __future__ import annotations

import numpy as np
import pytest

from analytics.models.detector import detectors
from tests.kit.runs import noise

pytestmark = pytest.mark.parametrize("name", detectors.names())


@pytest.mark.parametrize("size", [0, 1, 7])
def test_too_few_runs_are_never_flagged(name: str, size: int) -> None:
    judged = detectors.get(name)().judge(noise(1, size))
    assert len(judged.score) == size
    assert not judged.flagged.any()


def test_a_score_depends_only_on_earlier_runs(name: str) -> None:
    runs = noise(2, 600, every_us=3_600_000_000)
    whole, part = (
        detectors.get(name)().judge(runs),
        detectors.get(name)().judge(runs.only(slice(433))),
    )
    for field in ("value", "expected", "low", "high", "score"):
        np.testing.assert_allclose(
            getattr(whole, field)[:433], getattr(part, field), equal_nan=True, err_msg=field
        )


def test_expected_ranges_and_scores_are_well_formed(name: str) -> None:
    judged = detectors.get(name)().judge(noise(3, 600, every_us=3_600_000_000))
    scored = ~np.isnan(judged.score)
    assert scored.any()
    calm = scored & ~judged.flagged
    assert (judged.low[calm] <= judged.high[calm]).all()
    assert (judged.score[scored] >= 0).all()


def test_detector_is_documented(name: str) -> None:
    detector = detectors.get(name)
    assert detector.title
    assert detector.explanation.endswith(".")
    assert detector.__doc__


def test_runs_that_never_started_are_not_flagged(name: str) -> None:
    runs = noise(4, 400)
    runs.duration_ms[[50, 200, 399]] = np.nan
    runs.lateness_ms[[50, 200, 399]] = np.nan
    judged = detectors.get(name)().judge(runs)
    assert not judged.flagged[[50, 200, 399]].any() or name == "cadence"
