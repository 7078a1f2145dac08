"""Loads the run to debug from the REST API, as a timeline of recorded steps."""

from __future__ import annotations

import json
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any, Final

from analytics.replay.export import read_session
from analytics.replay.frames import frame_of
from analytics.replay.recording import Recording, recording_of
from app.cli.documents import job_ref
from app.client.api import ApiClient
from app.features.replay.debugger.dap_arguments import LaunchArguments
from app.features.replay.debugger.job_text import JobText, job_text
from app.features.replay.debugger.trail import Thread, Trail
from app.features.replay.downloads import download_session
from app.sdk.chronos_client.errors import NotFound
from engine.core.errors import ChronosError
from engine.model.jobs.job import WORKFLOW

THREADS_MAX: Final = 200
"""Maximum number of workflow steps whose runs are loaded. Failed steps have priority."""
LATEST: Final = 100


class NothingRecorded(ChronosError):
    """Raised when the run to debug does not exist or has no recorded steps."""


def load(client: ApiClient, wanted: LaunchArguments) -> Trail:
    """Load the run selected by a launch configuration.

    Raises:
        NothingRecorded: there are no steps to debug.
        ApiError: the node refused a request.
        Unreachable: the node did not respond.
    """
    run = wanted.run or _default_run(client, wanted.job)
    threads = [thread for thread in _RunLoader(client).threads(run) if len(thread.recording)]
    if not threads:
        raise NothingRecorded(
            f"{run} has no recorded steps: it is still waiting, was skipped, or is too old"
        )
    return Trail(threads)


def _default_run(client: ApiClient, job: str) -> str:
    """Return the ID of the latest failed run of one job or of all jobs.

    If the given job has no failed run, its latest run is used.
    """
    if job:
        runs = client.jobs.list_executions(job_ref(job), limit=LATEST).first()["executions"]
    else:
        runs = client.executions.list(status=["failed"], limit=1).first()["executions"]
    failed = (run["id"] for run in runs if run["status"] == "failed")
    begun = (run["id"] for run in runs if run["started_at"])
    chosen = next(failed, None) or next(begun, None)
    if chosen is None:
        raise NothingRecorded(f"{job} has not run yet" if job else "no run failed")
    return chosen


class _RunLoader:
    """Loads the recordings of runs, fetching each job version only once."""

    def __init__(self, client: ApiClient):
        self._client = client
        self._documents: dict[tuple[str, int], tuple[JobText, bool]] = {}

    def threads(self, run: str, name: str = "") -> Iterator[Thread]:
        """Yield the debugger thread of a run, or one thread per step of a workflow run."""
        recording = read_session(json.loads(download_session(self._client, run))).recording
        facts = recording.execution
        job, _, node = str(facts["job_id"]).partition(".")
        version = recording.state_at(len(recording)).job_version
        document, is_workflow = self._document(job, version, run)
        if is_workflow and not node:
            yield from self._steps(job, run, document, f"{name}." if name else "")
        else:
            sources = dict(self._sources(job, version, recording, document))
            yield Thread(name or str(facts["job_name"]), recording, document, node, sources)

    def _sources(
        self, job: str, version: int | None, recording: Recording, document: JobText
    ) -> Iterator[tuple[str, JobText]]:
        """Yield the files of a job's code in which a run has frames, as far as they still exist."""
        for file in {frame.file for frame in filter(None, map(frame_of, recording.steps))}:
            query = {"version": version, "name": file}
            with suppress(NotFound):
                data = b"".join(self._client.download(f"/api/v1/jobs/{job}/code/download", query))
                path = f"{document.path.removesuffix('.yaml')}/{file}"
                yield file, JobText(path, data.decode(errors="replace"), {}, ())

    def _steps(self, job: str, run: str, document: JobText, before: str) -> Iterator[Thread]:
        states = self._client.workflows.read_run(job, run)["node_states"]
        begun = [(node, state) for node, state in states.items() if state.get("started_at")]
        begun.sort(key=lambda pair: pair[1]["status"] != "failed")
        for node, state in sorted(
            begun[:THREADS_MAX], key=lambda pair: pair[1]["started_at"] or ""
        ):
            if state["execution_id"]:
                # retention may have deleted this step's attempts before the others
                with suppress(NotFound):
                    yield from self.threads(state["execution_id"], before + node)
            else:
                yield Thread(before + node, _without_request(run, node, state), document, node)

    def _document(self, job: str, version: int | None, run: str) -> tuple[JobText, bool]:
        """Return the document of a job version, and whether the job is a workflow."""
        number = version or self._client.executions.read(run)["job_version"]
        if (job, number) not in self._documents:
            try:
                config = self._client.jobs.read_version(job, number)["config"]
            except NotFound:
                text = f"# {job} was deleted, with all of its versions\n"
                self._documents[job, number] = JobText(f"{job}.yaml", text, {}, ()), False
            else:
                kind = (config.get("dispatch") or {}).get("type")
                self._documents[job, number] = job_text(config, number), kind == WORKFLOW
        return self._documents[job, number]


def _without_request(run: str, node: str, state: Mapping[str, Any]) -> Recording:
    """Build a start-and-end recording for a workflow step that sends no request.

    Conditions and approvals are such steps.
    """
    begun, ended, status = state["started_at"], state["ended_at"], state["status"]
    detail = {name: state[name] for name in ("output", "error", "answered_by") if state[name]}
    steps = [{"kind": "schedule", "at": begun, "offset_ms": 0.0, "detail": {}}]
    if ended:
        kind = "error" if status == "failed" else "complete"
        steps.append({"kind": kind, "at": ended, "offset_ms": 0.0, "detail": detail})
    attempt = {"attempt": 1, "started_at": begun, "outcome": status, "steps": steps}
    facts = {"id": run, "job_name": node, "status": status, "started_at": begun}
    return recording_of({**facts, "completed_at": ended, "attempts_detail": [attempt]})
