"""Deduplication of accepted events, also after a restart."""

from __future__ import annotations

import json
import random
from pathlib import Path

import pyarrow as pa

from engine.core.clock import SystemClock
from engine.history.queries.events import runs_of_accepted_events
from engine.history.storage.event_filter import EventBloomFilter
from engine.history.store import History
from engine.model.events.event_batch import Intake
from engine.state.messages.events import TakeEvents, TakenEvent
from tests.kit.jobs import DAY, Log, new_job


def test_bloom_filter_has_no_false_negatives_and_few_false_positives() -> None:
    marks, added = EventBloomFilter(), [random.getrandbits(63) for _ in range(100_000)]
    marks.add(pa.table({"mark": pa.array(added, pa.int64())}))
    assert marks.possibly_present(added) == added
    assert len(marks.possibly_present([random.getrandbits(63) for _ in range(1_000)])) < 10
    assert marks.possibly_present([]) == []


def test_accepted_events_are_found_after_a_restart(tmp_path: Path) -> None:
    log = Log().with_jobs(new_job("a", DAY))
    text = json.dumps({"id": "1", "source": "/shop", "type": "paid"})
    event = TakenEvent(0, 7, "exe_1", "", text)
    log.ok(TakeEvents(intakes=(Intake("trigger/default/t", "job_a"),), events=(event,)))
    for _ in range(2):
        history = History(tmp_path, node="n", clock=SystemClock(), export_every_s=0)
        history.start()
        try:
            for committed in log.committed:
                history.project(committed)
            assert history.wait_for(log.index, 30)
            assert runs_of_accepted_events(history, [7, 8]) == {7: "exe_1"}
        finally:
            history.stop()
