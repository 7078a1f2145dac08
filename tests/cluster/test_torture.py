"""A 30-second torture test with kills, hangs, partitions and wrong clocks.

`make torture` runs the long version.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.torture.torture import Options, torture

pytestmark = [pytest.mark.cluster, pytest.mark.slow, pytest.mark.external]


TIMING_FINDINGS = {"late", "settled late"}
"""Kinds of findings that are ignored, because the test machine may be busy."""


def test_faults_cause_no_missed_duplicate_or_unexplained_run(tmp_path: Path) -> None:
    keep = tmp_path / "kept"
    verdict = torture(Options(seconds=30, nodes=3, seed=11, keep=keep))
    findings = [finding for finding in verdict.findings if finding.kind not in TIMING_FINDINGS]
    assert findings == [], f"{findings[:5]}; repeat: {verdict.repeat}"
    assert verdict.fires.decided > 500
    assert verdict.faults
    assert len(verdict.operations) > 15
