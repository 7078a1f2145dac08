"""Tests for resources in the state machine: versions, field owners and references."""

from __future__ import annotations

from typing import Any

import pytest

from engine.state.messages.jobs import CreateJobs, DeleteJob, UpdateJob
from engine.state.messages.resources import ApplyResources, Draft, ResourceSaved
from tests.kit.jobs import Log, new_job, spec

URL = {"url": "http://h/${secret:slack}"}


def draft(name: str = "slack", **fields: Any) -> Draft:
    values = {"body": {}, "sealed": {"value": "k1.abc"}} | fields
    return Draft(kind="secret", namespace="default", name=name, **values)


def saved(log: Log, *drafts: Draft) -> Any:
    return log.ok(ApplyResources(save=drafts))


@pytest.fixture
def log() -> Log:
    return Log()


def test_only_a_changed_resource_gets_a_new_version(log: Log) -> None:
    assert saved(log, draft()) == [1]
    assert saved(log, draft()) == [1]
    assert saved(log, draft(body={"description": "chat"})) == [2]
    resource = log.state.resources["secret/default/slack"]
    assert (resource.version, resource.body) == (2, {"description": "chat"})
    assert set(resource.set_by) == {"value", "description"}


def test_edit_of_a_stale_version_is_rejected(log: Log) -> None:
    saved(log, draft(if_version=0))
    for version in (0, 2):
        refused = log.refused(ApplyResources(save=(draft(body={"a": 1}, if_version=version),)))
        assert (refused.code, refused.field) == ("CONFLICT", "version")


def test_command_is_applied_atomically(log: Log) -> None:
    needs = draft("b", refs=("secret/default/none",))
    assert log.refused(ApplyResources(save=(draft("a"), needs))).code == "CONFLICT"
    assert log.state.resources == {}
    assert saved(log, draft("a", refs=("secret/default/b",)), draft("b")) == [1, 1]
    assert log.refused(ApplyResources(delete=("secret/default/b",))).code == "CONFLICT"
    log.ok(ApplyResources(delete=("secret/default/b", "secret/default/a")))
    assert log.state.resources == {}


def test_secrets_referenced_by_a_job_must_exist_and_cannot_be_deleted(log: Log) -> None:
    create = CreateJobs(jobs=(new_job("a", webhook=URL),))
    assert "there is no secret default/slack" in log.refused(create).message
    saved(log, draft())
    log.ok(create)
    refused = log.refused(ApplyResources(delete=("secret/default/slack",)))
    assert refused.message == "the job default/a names secret/default/slack"
    edit = UpdateJob(
        id="job_a",
        spec=spec("a", webhook={"url": "http://h/${secret:other}"}),
        enabled=False,
        next_us=None,
    )
    assert "there is no secret default/other" in log.refused(edit).message
    log.ok(DeleteJob(id="job_a"))
    log.ok(ApplyResources(delete=("secret/default/slack",)))


def test_resource_of_an_unknown_kind_is_stored_unchanged(log: Log) -> None:
    later = Draft(kind="robot", namespace="x", name="r2", body={"arms": [{"length": 2.5}]})
    assert saved(log, later) == [1]
    (event,) = log.committed[-1].events
    assert isinstance(event, ResourceSaved)
    assert log.state.resources["robot/x/r2"].body == later.body
