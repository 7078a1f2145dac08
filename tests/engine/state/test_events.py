"""Tests for the rules that batch incoming events, match sequences and start their runs."""

import json

import pytest

from engine.model.events.event_batch import Intake
from engine.state.messages.events import (
    EventsLeft,
    HearJobs,
    LeftEvent,
    ReadyBatch,
    StartBatches,
    TakeEvents,
)
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.resources import ApplyResources
from engine.state.messages.time import SetTimeBack
from engine.state.messages.workflows import FlowPrepared
from engine.state.rules import events, sequences
from tests.engine.state.machine import HTTP, MINUTE, NOW, Machine
from tests.kit.jobs import SECOND


@pytest.fixture
def batches(machine):
    machine.add()
    return machine.state.batches


def start(machine, mark=1, count=1, **fields):
    return machine.lead(StartBatches, batches=(ReadyBatch(f"evt_{mark}", count, **fields),))


def test_a_duplicate_is_recognized_until_its_fingerprint_is_evicted(machine, batches, monkeypatch):
    monkeypatch.setattr(events, "TAKEN_MAX", 2)
    assert machine.take(1, 1, 2).value == [["+", 1], ["", 1], ["+", 1]]
    index = machine.index
    assert machine.take(2, 3).value == [["", 1], ["+", 1]]
    assert [machine.view.is_event_accepted(mark) for mark in (1, 2, 3)] == [False, True, True]
    assert machine.refused(TakeEvents(intakes=(), events=(), known_upto=index - 1)).field == "moved"
    for known_upto in (0, index):
        machine.ok(TakeEvents(intakes=(), events=(), known_upto=known_upto))


@pytest.mark.parametrize(("cap", "value"), [("WAITING_EVENT_RUNS", 2), ("WAITING_EVENT_BYTES", 4)])
def test_events_are_refused_while_too_many_wait(machine, batches, set_limit, cap, value):
    set_limit(cap, value)
    machine.take(1, 2)
    assert machine.take(3).code == "RATE_LIMITED"
    start(machine)
    assert machine.take(3).value == [["+", 1]]
    set_limit(cap, 0)
    assert machine.take().value == []


def test_events_that_start_no_run_are_recorded(machine):
    machine.take(1, name="gone")
    assert machine.events(EventsLeft)[0].events[0].reason == "its job is gone"
    left = (LeftEvent(0, "{}", "filtered", 9),)
    machine.ok(TakeEvents(intakes=(Intake("t", "job_a"),), events=(), left=left))
    assert [*machine.state.batches.taken] == [9]


def test_a_batch_is_due_as_soon_as_it_reaches_its_size_limit(machine, batches, monkeypatch):
    monkeypatch.setattr(events, "BATCH_BYTES_MAX", 4)
    machine.take(1, debounce_us=SECOND)
    assert machine.take(2, debounce_us=SECOND).value == [["evt_1", 1]]
    assert (batches.waiting["evt_1"].due_us, batches.size, batches.growing) == (NOW, 4, {})


def test_a_batch_starts_once_when_it_is_due_and_unchanged(machine, batches):
    machine.take(1, 2, 2, debounce_us=SECOND)
    assert start(machine, count=2) == 0
    machine.now += SECOND
    assert [start(machine, count=count) for count in (1, 2, 2)] == [0, 1, 0]
    assert (batches.size, batches.growing, [*machine.runs]) == (0, {}, ["evt_1"])


def test_throttles_are_dropped_when_they_end_or_are_too_many(machine, batches, monkeypatch):
    monkeypatch.setattr(events, "PLACES_MAX", 2)
    machine.take(9, key="x", throttle_us=SECOND)
    assert batches.growing == {}
    for mark, key in enumerate("yxz"):
        machine.take(mark, key=key, throttle_us=SECOND)
    assert [key[-1] for key in batches.from_us] == ["x", "z"]
    machine.now += 2 * SECOND
    monkeypatch.undo()
    machine.take(5, key="w", throttle_us=SECOND)
    assert [key[-1] for key in batches.from_us] == ["w"]


@pytest.mark.parametrize(
    "deletion", [DeleteJob(id="job_a"), ApplyResources(delete=("trigger/default/t",))]
)
def test_a_batch_is_dropped_with_its_job_or_trigger(machine, batches, deletion):
    machine.take(1)
    machine.ok(deletion)
    assert (start(machine), batches.waiting) == (0, {})


@pytest.mark.parametrize(
    ("policy", "runs"),
    [("allow", ["evt_1", "evt_2"]), ("forbid", ["evt_1"]), ("replace", ["evt_2"])],
)
def test_event_runs_follow_the_concurrency_policy(machine, policy, runs):
    machine.add(concurrency=policy)
    machine.take(1, 2)
    start(machine, 1)
    start(machine, 2)
    assert [*machine.runs] == runs


def test_a_batch_with_an_error_becomes_a_failed_run(machine, batches):
    machine.take(1)
    start(machine, error="no such field")
    assert (machine.end("evt_1").status, machine.end("evt_1").reason) == ("failed", "no such field")


@pytest.mark.parametrize("level", [3, 4])
def test_a_run_gets_the_inputs_and_trace_context_of_its_events(level):
    machine, parent = Machine(level), f"00-{'1' * 32}-{'2' * 16}-01"
    machine.workflow({"load": HTTP}, name="a")
    machine.take(1, text=json.dumps({"traceparent": parent}))
    start(machine, inputs={"x": 1})
    assert machine.view.flow("evt_1").inputs == {"x": 1}
    assert machine.events(FlowPrepared)[0].namespace == ("default" if level == 4 else "")
    assert machine.runs["evt_1"].traceparent == (parent if level == 4 else "")


def test_the_position_of_job_completions_only_advances(machine):
    assert [len(machine.do(HearJobs(upto=upto)).events) for upto in (5, 5, 4)] == [1, 0, 0]
    assert machine.view.job_completions_index == 5


FIRST, SECOND_STEP, CANCELS = 0b001, 0b010, 0b100


def match(machine, mark, fits, **options):
    """Send an event to a sequence of two steps, and return why it starts no run."""
    machine.take(mark, fits=fits, steps=2, within_us=MINUTE, **options)
    return [left.events[0].reason for left in machine.events(EventsLeft)]


def test_a_sequence_matches_in_order_and_can_be_cancelled_while_it_waits(machine, batches):
    assert match(machine, 1, SECOND_STEP) == ["0 of 2 steps have come"]
    assert machine.take(2, fits=FIRST, steps=2, within_us=MINUTE).value == [["-", 1]]
    assert machine.take(3, fits=SECOND_STEP, steps=2, within_us=MINUTE, waits=True).value == [
        ["evt_2", 1]
    ]
    assert (batches.waiting["evt_2"].due_us, batches.begun, batches.size) == (NOW + MINUTE, {}, 4)
    assert match(machine, 4, FIRST) == ["the sequence is complete already"]
    assert match(machine, 5, CANCELS) == ["it calls off what came before"]
    match(machine, 6, FIRST)
    match(machine, 7, CANCELS)
    assert (batches.waiting, batches.begun, batches.size) == ({}, {}, 0)


def test_partial_sequences_expire_and_are_limited(machine, batches, monkeypatch):
    monkeypatch.setattr(sequences, "PLACES_MAX", 2)
    for mark, key in enumerate("xyz", 1):
        match(machine, mark, FIRST, key=key)
    assert ([key[-1] for key in batches.begun], batches.size) == (["y", "z"], 4)
    machine.now += MINUTE
    assert match(machine, 4, SECOND_STEP, key="z") == ["0 of 2 steps have come"]
    assert (batches.begun, batches.size) == ({}, 0)


def test_an_event_does_not_join_a_batch_that_is_already_due(machine, batches):
    for mark in (1, 2):
        assert machine.take(mark, debounce_us=SECOND).value == [["+", 1]]
        machine.now += SECOND


@pytest.mark.parametrize(("level", "shift"), [(4, 0), (5, MINUTE)])
def test_a_batch_keeps_its_remaining_time_when_the_time_is_set_back(level, shift):
    machine = Machine(level)
    machine.add()
    machine.take(1, debounce_us=SECOND)
    machine.lead(SetTimeBack, to_us=NOW - MINUTE)
    assert machine.state.batches.waiting["evt_1"].due_us == NOW + SECOND - shift
