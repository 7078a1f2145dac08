"""Tests that nodes reach the same state whichever packages they have installed."""

from __future__ import annotations

import pytest

from engine.model.kinds import KINDS, Spec, kind
from engine.model.targets import PROTOCOLS, Options, protocol
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.executions import Begin, StartExecutions, TriggerJob
from engine.state.messages.jobs import CreateJobs
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.snapshot import encode_state
from tests.kit.jobs import Log, new_job


def test_extensions_installed_on_some_nodes_do_not_change_decisions(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("engine.model.jobs.target_fields.TYPES", ("http", "morse"))

    @kind("robot", plural="robots")
    class Robot(Spec):
        """A resource kind that only this test registers."""

        arms: int = 2

    @protocol("morse")
    class Morse(Options):
        """Options of a protocol that only this test registers."""

        text: str

    try:
        dispatch = {"type": "morse", "morse": {"text": "sos"}}
        job = new_job("beat", webhook=None, dispatch=dispatch)
        written = KINDS["robot"].read({"name": "ann", "arms": 3})
        draft = Draft(kind="robot", namespace="default", name="ann", body=written.body)
        commands = (
            ApplyResources(save=(draft,)),
            CreateJobs(jobs=(job,)),
            ClaimLeadership(node="n1", nonce="1"),
            TriggerJob(job_id="job_beat", execution_id="exe_1"),
            StartExecutions(epoch=3, begins=(Begin("exe_1", 1),)),
            ApplyResources(delete=("robot/default/ann",)),
        )
        knowing = applied(*commands)
    finally:
        del KINDS["robot"], PROTOCOLS["morse"]
    assert applied(*commands) == knowing


def applied(*commands: object) -> tuple[bytes, list[object]]:
    log = Log()
    results = [log.do(command).result for command in commands]
    return b"".join(encode_state(log.state)), results
