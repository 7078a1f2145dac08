"""The run that somebody wants to step through, as a trail: from the REST API."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from analytics.replay.export import read_session
from analytics.replay.recording import Recording, recording_of
from app.cli.debugger.asked import Launch
from app.cli.debugger.job_text import JobText, job_text
from app.cli.debugger.trail import Thread, Trail
from app.cli.documents import job_ref
from app.client.client import Client
from app.sdk.chronos_client.errors import NotFound
from engine.core.errors import ChronosError
from engine.model.job import WORKFLOW

Json = Mapping[str, Any]
THREADS_MAX: Final = 200
"""Of so many steps of a workflow the runs are read; those that failed come first."""
LATEST: Final = 100


class NothingRecorded(ChronosError):
    """There is no such run, or it left no steps."""


def load(client: Client, wanted: Launch) -> Trail:
    """Read a run.

    Raises:
        NothingRecorded: there is nothing to step through.
        ApiError: the node refuses.
        Unreachable: none answers.
    """
    run = wanted.run or _chosen(client, wanted.job)
    threads = [one for one in _Loading(client).threads(run) if len(one.recording)]
    if not threads:
        raise NothingRecorded(f"{run} has no steps: it waits, was skipped, or is too long ago")
    return Trail(threads)


def _chosen(client: Client, job: str) -> str:
    """The latest run that failed, of a job or of all; a job's latest where none did."""
    if job:
        found = client.job_executions(job_ref(job), LATEST)["executions"]
    else:
        found = client.executions(status="failed", limit=1)["executions"]
    failed = (run["id"] for run in found if run["status"] == "failed")
    begun = (run["id"] for run in found if run["started_at"])
    chosen = next(failed, None) or next(begun, None)
    if chosen is None:
        raise NothingRecorded(f"{job} has not run yet" if job else "no run failed")
    return str(chosen)


class _Loading:
    """Reads runs, and each version of a job once."""

    def __init__(self, client: Client):
        self._client = client
        self._documents: dict[tuple[str, int], tuple[JobText, bool]] = {}

    def threads(self, run: str, name: str = "") -> Iterator[Thread]:
        """A run, or the steps of one of a workflow."""
        recording = read_session(json.loads(self._client.export_replay(run, "json"))).recording
        facts = recording.execution
        job, _, node = str(facts["job_id"]).partition(".")
        version = recording.state_at(len(recording)).job_version
        document, is_workflow = self._document(job, version, run)
        if is_workflow and not node:
            yield from self._steps(job, run, document, f"{name}." if name else "")
        else:
            yield Thread(name or str(facts["job_name"]), recording, document, node)

    def _steps(self, job: str, run: str, document: JobText, before: str) -> Iterator[Thread]:
        states = self._client.workflow_run(job, run)["node_states"]
        begun = [(node, state) for node, state in states.items() if state.get("started_at")]
        begun.sort(key=lambda one: one[1]["status"] != "failed")
        for node, state in sorted(begun[:THREADS_MAX], key=lambda one: one[1]["started_at"]):
            if state["execution_id"]:
                with suppress(NotFound):  # its attempts may have been let go of before others
                    yield from self.threads(state["execution_id"], before + node)
            else:
                yield Thread(before + node, _without_request(run, node, state), document, node)

    def _document(self, job: str, version: int | None, run: str) -> tuple[JobText, bool]:
        """The document of a job's version, and whether it is a workflow."""
        number = version or int(self._client.execution(run)["job_version"])
        if (job, number) not in self._documents:
            try:
                config = self._client.job_version(job, number)["config"]
            except NotFound:
                text = f"# {job} was deleted, with all of its versions\n"
                self._documents[job, number] = JobText(f"{job}.yaml", text, {}, ()), False
            else:
                kind = (config.get("dispatch") or {}).get("type")
                self._documents[job, number] = job_text(config, number), kind == WORKFLOW
        return self._documents[job, number]


def _without_request(run: str, node: str, state: Json) -> Recording:
    """A step that sent nothing, such as a condition or an approval: its beginning and its end."""
    begun, ended, status = state["started_at"], state["ended_at"], state["status"]
    known = {name: state[name] for name in ("output", "error", "answered_by") if state[name]}
    steps = [{"kind": "schedule", "at": begun, "offset_ms": 0.0, "detail": {}}]
    if ended:
        kind = "error" if status == "failed" else "complete"
        steps.append({"kind": kind, "at": ended, "offset_ms": 0.0, "detail": known})
    attempt = {"attempt": 1, "started_at": begun, "outcome": status, "steps": steps}
    facts = {"id": run, "job_name": node, "status": status, "started_at": begun}
    return recording_of({**facts, "completed_at": ended, "attempts_detail": [attempt]})
