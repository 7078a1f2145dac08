"""Tests for this region's records of shared jobs: what it ran, and which edits it has."""

import pytest
from msgspec import structs

from engine.state.messages.jobs import DisableJob, EnableJob
from engine.state.messages.regions import ClearHandoffs
from engine.state.messages.replicas import NoteReplicas
from engine.state.messages.time import AimJobs, NextFireTime
from engine.state.replicas import Replica, ReplicationUpdate, edit_fingerprint, fingerprint_version
from tests.engine.state.machine import HOUR, MINUTE, NOW
from tests.kit.jobs import DAY, SECOND


def handled(machine):
    handoff = machine.view.replicated.handoff("job_a")
    return handoff.active_from_us, handoff.spans


def test_a_claim_applies_only_while_the_job_is_active_in_this_region(machine):
    machine.add("a")
    machine.add("b")
    machine.hand_off()
    assert machine.view.replicated.handoffs_entry == machine.index
    assert machine.fire() in machine.runs
    machine.hand_off(is_active=False)
    assert handled(machine) == (None, ((NOW, NOW + 10 * SECOND),))
    assert machine.fire() not in machine.runs
    assert machine.fire("b") in machine.runs
    machine.lead(ClearHandoffs)
    assert machine.fire() in machine.runs


def test_fire_times_that_an_edit_passes_over_do_not_count_as_handled(machine):
    machine.add()
    machine.hand_off()
    machine.fire()
    machine.edit(description="same schedule")
    assert handled(machine) == (NOW, ())
    machine.now += SECOND
    machine.ok(DisableJob(id="job_a"))
    assert handled(machine) == (NOW + SECOND, ((NOW, NOW + 10 * SECOND),))
    machine.ok(EnableJob(id="job_a", next_us=DAY))
    machine.edit(schedule="@hourly")
    assert handled(machine) == (machine.now + MINUTE, ())
    machine.lead(AimJobs, left=0, done=0, aims=(NextFireTime("job_a", HOUR, ()),))
    assert handled(machine) == (HOUR, ())


def note(machine, replica, name="a"):
    machine.lead(
        NoteReplicas,
        notes=ReplicationUpdate(
            things={f"job/default/{name}": replica}, faults={f"job/default/{name}": "error"}
        ),
    )


def test_replication_records_are_listed_in_the_order_of_their_changes(machine):
    for name in "abca":
        note(machine, Replica(1, "us"), name)
    assert [key[-1] for key, _ in machine.view.replicated.after(machine.index - 2)] == ["c", "a"]


@pytest.mark.parametrize(
    ("replica", "version", "is_local"),
    [
        (Replica(2, "eu"), 2, True),
        (Replica(2, "us"), 1, False),
        (Replica(2, "eu", seen={"us": 1, "eu": 2}), 1, True),
        (Replica(2, "eu", seen={"us": 1, "eu": 2}), 2, False),
    ],
)
def test_a_job_is_local_if_no_other_region_has_edited_it(machine, replica, version, is_local):
    job = structs.replace(machine.add(), version=version)
    note(machine, replica)
    assert machine.view.replicated.is_local(job, "eu") == is_local
    assert not machine.view.replicated.is_withheld(job)


def test_an_edit_that_was_not_offered_yet_is_later_than_the_recorded_one(machine):
    machine.add()
    note(machine, Replica(DAY, "eu"))
    machine.edit(description="new")
    job = machine.view.job("job_a")
    assert machine.view.replicated.edits(job, "eu") == {"eu": DAY + 1}
    assert fingerprint_version(edit_fingerprint(job)) == 2
