"""Property tests for event batching, with a fake clock and arbitrary leader polling."""

from __future__ import annotations

import json
import threading
from collections import defaultdict
from itertools import combinations, pairwise
from typing import NamedTuple

from hypothesis import given
from hypothesis import strategies as st

from engine.core.ids import event_mark, started_execution_id
from engine.model.events.event_batch import EventBatch, Intake
from engine.scheduler.events import DueBatches, prepare_batches
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.events import EventsTaken, StartBatches, TakeEvents, TakenEvent
from engine.state.messages.executions import ExecutionAdded
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.snapshot import decode_state, encode_state
from engine.state.view import View
from tests.kit.jobs import Log, new_job

TRIGGER = "trigger/default/t"
DAY = 86_400_000_000


class Step(NamedTuple):
    """An event, possibly a duplicate, sent after `wait`; then an optional poll or restart."""

    wait: int
    key: str
    number: int
    looks: bool
    restarts: bool


STEPS = st.lists(
    st.builds(
        Step,
        wait=st.integers(0, 12),
        key=st.sampled_from("ab"),
        number=st.integers(0, 30),
        looks=st.booleans(),
        restarts=st.booleans(),
    ),
    min_size=1,
    max_size=40,
)


class Cluster:
    """A log, and a leader that starts due batches when the test calls `look`."""

    def __init__(self, intake: Intake):
        self.log = Log().with_jobs(new_job("a", DAY, concurrency="allow"))
        self.log.ok(ClaimLeadership(node="n", nonce="n"))
        draft = Draft(kind="trigger", namespace="default", name="t", body={"job": "a"})
        self.log.ok(ApplyResources(save=(draft,)))
        self.intake = intake
        self.sent: dict[int, tuple[int, str]] = {}
        """First arrival time and key of each event."""

    def send(self, step: Step) -> None:
        self.log.now += step.wait
        key = self.sent.get(step.number, (0, step.key))[1]
        self.sent.setdefault(step.number, (self.log.now, key))
        mark = event_mark(TRIGGER, 0, "", str(step.number))
        run = started_execution_id("job_a", mark)
        event = TakenEvent(0, mark, run, key, json.dumps(step.number))
        self.log.ok(TakeEvents(intakes=(self.intake,), events=(event,)))

    def look(self) -> None:
        view = View(self.log.state, threading.Lock())
        due = DueBatches(view)
        due.rebuild()
        batches = prepare_batches(view, due.pop_startable(self.log.now))
        self.log.ok(StartBatches(epoch=self.log.state.epoch, batches=batches))

    def restart(self) -> None:
        self.log.state = decode_state(encode_state(self.log.state))

    def runs(self) -> dict[str, list[EventBatch]]:
        """Return the batches that started a run, by key, as they were at that moment."""
        last: dict[str, EventBatch] = {}
        by_key: defaultdict[str, list[EventBatch]] = defaultdict(list)
        for committed in self.log.committed:
            for event in committed.events:
                if isinstance(event, EventsTaken):
                    last[event.batch.id] = event.batch
                elif isinstance(event, ExecutionAdded):
                    batch = last.pop(event.execution.id)
                    by_key[batch.place.rpartition(" ")[2]].append(batch)
        return by_key


def play_steps(intake: Intake, steps: list[Step]) -> tuple[Cluster, dict[str, list[list[int]]]]:
    """Play the steps and return the cluster and, by key, the event numbers of each run."""
    cluster = Cluster(intake)
    for step in steps:
        cluster.send(step)
        if step.looks:
            cluster.look()
        if step.restarts:
            cluster.restart()
    while cluster.log.state.batches.waiting:
        cluster.log.now += 1_000
        cluster.look()
    runs = cluster.runs()
    events = {
        key: [[*map(json.loads, batch.events)] for batch in batches]
        for key, batches in runs.items()
    }
    return cluster, events


SETTINGS = st.builds(
    Intake,
    trigger=st.just(TRIGGER),
    job_id=st.just("job_a"),
    debounce_us=st.sampled_from([0, 5]),
    within_us=st.sampled_from([0, 11]),
    most=st.sampled_from([0, 3]),
    throttle_us=st.sampled_from([0, 20]),
    from_us=st.sampled_from([0, 30]),
    steps=st.just(0),
    waits=st.just(False),
)


@given(intake=SETTINGS, steps=STEPS)
def test_each_event_is_in_exactly_one_run_for_its_key(intake: Intake, steps: list[Step]) -> None:
    cluster, runs = play_steps(intake, steps)
    for key in "ab":
        numbers = [number for number, (_, event_key) in cluster.sent.items() if event_key == key]
        assert sorted(number for run in runs.get(key, []) for number in run) == sorted(numbers)
    for batches in cluster.runs().values():
        for batch in batches:
            assert len(batch.events) <= intake.size
            if intake.within_us and not intake.throttle_us:
                latest = batch.first_us + intake.within_us
                assert intake.from_us <= batch.due_us <= max(latest, intake.from_us)
        dues = sorted(batch.due_us for batch in batches)
        assert all(later - sooner >= intake.throttle_us for sooner, later in pairwise(dues))
    state = cluster.log.state.batches
    assert (state.size, state.growing) == (0, {})


@given(steps=STEPS)
def test_debouncing_groups_events_separated_by_short_gaps(steps: list[Step]) -> None:
    cluster, runs = play_steps(Intake(TRIGGER, "job_a", debounce_us=5), steps)
    for key in "ab":
        expected: list[list[int]] = []
        before = None
        for number, (at, event_key) in cluster.sent.items():
            if event_key != key:
                continue
            if before is None or at - before >= 5:
                expected.append([])
            expected[-1].append(number)
            before = at
        assert runs.get(key, []) == expected


class SequenceEvent(NamedTuple):
    """An event sent after `wait`. `fits` has a bit per matching step, and one to cancel."""

    wait: int
    fits: int


def expected(came: list[SequenceEvent], steps: int, within: int, *, waits: bool) -> list[int]:
    """Return the events that complete a sequence, by brute force since the last match."""
    matches: list[int] = []
    at, since, pending = 0, 0, 0
    moments: list[int] = []
    for number, arrival in enumerate(came):
        at += arrival.wait
        moments.append(at)
        if arrival.fits >> steps:
            if at < pending:
                matches.pop()
            since, pending = number + 1, 0
            continue
        if at < pending:
            since = number + 1
            continue
        for chosen in combinations(range(since, number), steps - 1):
            parts = (*chosen, number)
            is_late = at - moments[parts[0]] >= within
            if not is_late and all(came[p].fits >> s & 1 for s, p in enumerate(parts)):
                first = max(
                    moments[tried[0]] if tried else at
                    for tried in combinations(range(since, number), steps - 1)
                    if all(came[p].fits >> s & 1 for s, p in enumerate((*tried, number)))
                )
                matches.append(number)
                since, pending = number + 1, first + within if waits else 0
                break
    return matches


@given(
    steps=st.integers(1, 3),
    waits=st.booleans(),
    came=st.lists(
        st.builds(SequenceEvent, wait=st.integers(0, 4), fits=st.integers(1, 15)), max_size=12
    ),
)
def test_every_completed_sequence_starts_a_run(
    steps: int, waits: bool, came: list[SequenceEvent]
) -> None:
    arrivals = [
        arrival._replace(fits=arrival.fits & ((2 << steps) - 1 if waits else (1 << steps) - 1))
        for arrival in came
    ]
    arrivals = [arrival for arrival in arrivals if arrival.fits]
    cluster = Cluster(Intake(TRIGGER, "job_a", within_us=8, steps=steps, waits=waits))
    for number, arrival in enumerate(arrivals):
        cluster.log.now += arrival.wait
        mark = event_mark(TRIGGER, 0, "", str(number))
        run = started_execution_id("job_a", mark)
        event = TakenEvent(0, mark, run, "", json.dumps(number), arrival.fits)
        cluster.log.ok(TakeEvents(intakes=(cluster.intake,), events=(event, event)))
        cluster.restart()
        cluster.look()
    cluster.log.now += 100
    cluster.look()
    runs = [batch for batches in cluster.runs().values() for batch in batches]
    assert [json.loads(batch.events[-1]) for batch in runs] == expected(
        arrivals, steps, 8, waits=waits
    )
    assert all(len(batch.events) == steps for batch in runs)
