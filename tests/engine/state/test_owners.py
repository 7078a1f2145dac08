"""Tests for the owners of jobs and resources that act with delegated permissions."""

import pytest

from engine.model.ownership import Ownership
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.owners import Review, ReviewOwners, TransferOwnership
from tests.engine.state.machine import Machine, draft

KEY = "trigger/default/t"
SUSPENDED = Ownership(owner="alice", missing="job:trigger")


def owners(machine):
    return {key: ownership.owner for key, ownership in machine.view.ownerships().items()}


@pytest.mark.parametrize("level", [3, 4])
def test_the_caller_who_delegates_permissions_becomes_the_owner(level):
    machine = Machine(level)
    machine.add("remote", namespace="other")
    machine.add("a", dependencies=["other/remote"])
    machine.add("b")
    machine.save("key//ci", owner="bob")
    machine.actor = "key:ci"
    machine.edit("a", dependencies=["other/remote"], description="harmless")
    machine.edit("b", dependencies=["other/remote"])
    machine.save(KEY, job="a")
    assert owners(machine) == ({"job_a": "alice", "job_b": "bob", KEY: "bob"} if level == 4 else {})
    machine.delete(KEY)
    for job in ("job_a", "job_b"):
        machine.ok(DeleteJob(id=job))
    assert owners(machine) == {}


def test_a_review_applies_only_to_the_ownership_that_it_checked(machine):
    machine.add()
    machine.save(KEY, job="a")
    machine.lead(
        ReviewOwners,
        reviews=tuple(Review(key, None, SUSPENDED) for key in ("job_a", "job_gone", KEY)),
    )
    assert machine.view.suspensions() == {"job_a": SUSPENDED.suspension}
    machine.ok(TransferOwnership(keys=("job_a", KEY), owner="bob"))
    assert [event.name for event in machine.events()] == ["job/default/a", KEY]
    assert owners(machine) == {"job_a": "bob", KEY: "bob"}
    assert machine.view.suspensions() == {}
    assert machine.refused(TransferOwnership(keys=(KEY, "gone"), owner="cy")).code == "NOT_FOUND"


def test_a_suspension_outlasts_a_takeover(machine):
    machine.save(KEY, job="a")
    resource = machine.view.resource(KEY)
    assert machine.view.is_active(resource)
    assert not machine.view.is_active(draft(KEY, enabled=False).as_resource())
    machine.lead(ReviewOwners, reviews=(Review(KEY, Ownership(owner="alice"), SUSPENDED),))
    machine.actor = "bob"
    machine.save(KEY, job="b")
    assert machine.view.ownerships()[KEY] == Ownership(owner="bob", missing="job:trigger")
    assert not machine.view.is_active(resource)


def test_the_owner_of_a_deleted_repository_inherits_its_documents(machine):
    repository = "repository//git"
    machine.save(repository)
    machine.lead(
        ReviewOwners,
        reviews=(
            Review(repository, machine.view.ownerships().get(repository), Ownership(owner="ann")),
        ),
    )
    machine.save("trigger/default/other", job="a")
    machine.actor = "repository:git"
    machine.save(KEY, job="a")
    machine.delete(repository)
    assert owners(machine) == {KEY: "ann", "trigger/default/other": "alice"}
