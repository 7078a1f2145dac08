"""Tests for what every log entry goes through: its envelope, its time and its request ID."""

from dataclasses import replace

import pytest

from engine.core.errors import Incompatible
from engine.state.entry import Entry, decode, encode
from engine.state.machine import apply
from engine.state.messages import Origin
from engine.state.messages.audit import AuditCheck, ReportAuditCheck
from engine.state.messages.cluster import Barrier, RegisterNode
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.time import SetTimeBack
from engine.state.origin import Region
from engine.state.replicas import ReplicationUpdate
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import (
    HOUR,
    NOW,
    Machine,
    job_step,
)
from tests.kit.jobs import DAY, SECOND


@pytest.mark.parametrize("level", [1, 3, 4])
def test_the_envelope_has_the_level_digest_and_origin_from_level_3_on(level):
    caller = Region.from_name("us", ReplicationUpdate())
    bare = Entry(at=1, actor=caller, request_id="r", command=Barrier(), level=1)
    entry = replace(bare, level=level, sent="digest", origin=Origin(salt="s", notes=caller.notes))
    assert decode(encode(entry)) == (entry if level >= 3 else bare)
    with pytest.raises(Incompatible):
        decode(encode(entry).replace(b"Barrier", b"Unknown"))
    with pytest.raises(TypeError):
        encode(replace(entry, actor=object()))


def test_the_time_ignores_earlier_entries_and_those_from_before_a_correction(machine):
    assert machine.do(Barrier(), at=NOW - 1).at == NOW
    machine.lead(SetTimeBack, to_us=HOUR)
    assert machine.do(Barrier(), clock=0).at == HOUR


@pytest.mark.parametrize(
    ("level", "gap_us", "is_trusted"), [(3, DAY, True), (3, DAY + 1, False), (2, DAY + 1, True)]
)
def test_nothing_expires_for_an_hour_after_a_leap(level, gap_us, is_trusted):
    machine = Machine(level)
    machine.do(Barrier(), at=NOW + gap_us)
    assert bool(machine.state.expiry_cutoff(SECOND)) == is_trusted
    machine.do(Barrier(), at=NOW + gap_us + HOUR)
    assert machine.state.expiry_cutoff(SECOND) == machine.state.now - SECOND


@pytest.mark.parametrize(
    ("first", "second", "code"),
    [
        ("a", "a", "NOT_FOUND"),
        ("", "a", "NOT_FOUND"),
        ("a", "", "NOT_FOUND"),
        ("a", "b", "IDEMPOTENCY_MISMATCH"),
    ],
)
def test_a_request_id_repeats_its_result_unless_the_request_differs(machine, first, second, code):
    result = machine.do(DeleteJob(id="gone"), "r", sent=first).result
    machine.view.replace_state(decode_state(encode_state(machine.state)))
    assert (machine.view.result_of_request("r"), machine.view.request_digest("r")) == (
        result,
        first,
    )
    assert machine.do(Barrier(), "r", sent=second).result.code == code


def test_results_are_remembered_for_a_day_and_up_to_a_limit(machine, monkeypatch):
    monkeypatch.setattr("engine.state.machine.REQUESTS_MAX", 2)
    for request, at in (("a", NOW), ("b", NOW), ("c", NOW + DAY)):
        machine.do(Barrier(), request, at=at)
    assert [*machine.state.requests] == ["b", "c"]


def test_a_snapshot_restores_last_runs_and_the_index_of_steps(machine):
    machine.add()
    machine.workflow({"call": job_step("a")})
    machine.report(machine.fire())
    machine.save("secret/default/s")
    assert decode_state(encode_state(machine.state)) == machine.state


@pytest.mark.parametrize(("level", "release"), [(3, "0.1.0"), (4, "0.1.2"), (5, "0.1.3")])
def test_only_jobs_from_before_the_upgrade_keep_their_release(level, release):
    machine = Machine(level)
    machine.add("old")
    machine.level = 6
    machine.add("new")
    for machine.level in (5, 6):  # the level drops while a new member has not registered
        machine.do(Barrier())
    assert [job.upgraded_from for job in machine.state.jobs.values()] == [release, None]


def test_an_unregistered_peer_does_not_make_jobs_older_than_they_are():
    machine = Machine(4)
    machine.add()
    machine.do(ReportAuditCheck(check=AuditCheck(node="n1")))
    for machine.level in (2, 6):
        machine.do(Barrier())
    assert [job.upgraded_from for job in machine.state.jobs.values()] == ["0.1.2"]


@pytest.mark.parametrize(("level", "release"), [(3, "0.1.0"), (4, "0.1.2"), (5, "0.1.3")])
def test_jobs_keep_the_release_of_their_nodes_if_a_peer_never_started(level, release):
    machine = Machine(2)
    machine.add()
    node = {"node": "n1", "raft_address": "", "http_address": "", "version": ""}
    for registered in (level, 6):
        machine.do(RegisterNode(**node, level=registered))
    follower = decode_state(encode_state(machine.state))
    follower.replaced_level = 0  # as after a snapshot from a node of the earlier release
    known = machine.state.replaced_level
    entry = Entry(at=0, actor="n1", request_id="", command=Barrier(), level=6, replaced_level=known)
    for state in (machine.state, follower):
        apply(state, state.applied_index + 1, decode(encode(entry)))
    assert follower == machine.state
    assert [job.upgraded_from for job in follower.jobs.values()] == [release]


LAMBDA = "arn:aws:lambda:eu-west-1:123456789012:function:f"
COMMAND_STEP = {"type": "command", "config": {"run": "true", "labels": {"host": "db"}}}
SQL = {"url": "postgresql://h/db", "statement": "CALL f(:x)"}
