"""Tests that an alert about missed fire times says when Chronos was not running."""

import pytest

from app.features.notifications.collector import AlertCollector
from engine.state.messages.cluster import Barrier, ClaimLeadership
from tests.kit.pipeline import at, open_pipeline

UNTIL = "until Fri 2027-03-12 10:00 Europe/Berlin; missed: 2 fire times"


@pytest.mark.parametrize(
    ("has_earlier_log", "restarts", "expected"),
    [
        (True, True, f"from Wed 2027-03-10 13:00 (its last recorded activity) {UNTIL}"),
        (False, True, f"from Thu 2027-03-11 02:00 or earlier {UNTIL}"),
        (True, False, ""),
    ],
)
async def test_the_cause_has_the_downtime(tmp_path, has_earlier_log, restarts, expected):
    async with open_pipeline(tmp_path) as pipeline:
        store, collector = pipeline.api_node.store, AlertCollector(pipeline.view)
        if has_earlier_log:
            store.subscribe(collector.on_committed)
        await pipeline.add("a", "0 2 * * *", timezone="Europe/Berlin", missed_run_policy="ignore")
        if not has_earlier_log:  # as after a start from a snapshot
            store.subscribe(collector.on_committed)
        pipeline.api_node.clock.pass_(at("12 09:00") - pipeline.api_node.clock.wall)
        if restarts:
            store.apply(Barrier())
            store.apply(ClaimLeadership(node="n1", nonce="again"))
        pipeline.down_until("12 09:00")
        _, (alert,) = collector.after(0, at("12 09:00"))
    assert alert.cause.startswith(f"Chronos was not running {expected}" if expected else "missed: ")
