"""Routes that start and stop chaos experiments and show their results."""

from __future__ import annotations

from typing import Final

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, actor_of, node_services, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer, fetched
from app.api.resources import find_resource
from app.api.routing import needs
from app.api.status import StatusRouter, each
from app.features.chaos.experiments import experiment_name, is_start_requested, spec_of
from app.features.chaos.queries import DueRuns
from app.features.chaos.schemas import (
    ExperimentStates,
    ExperimentStatus,
    ExperimentTimeline,
    TrialRuns,
)
from app.node.services import Services
from engine.core.clock import SECOND_US, rfc3339
from engine.core.durations import parse_duration
from engine.core.ids import Instant
from engine.model.faults import FAULTS
from engine.model.kinds import KINDS
from engine.model.resource import EXPERIMENT, Resource
from engine.model.trial import RUNS, Measured, Trial
from engine.state.messages.experiments import AskTrial

STEP_US: Final = SECOND_US
BEGINS: Final = "begins"
TIMELINE_POINTS_MAX: Final = 120
"""Maximum number of points in a chaos experiment's timeline."""

router = StatusRouter(EXPERIMENT, needs="experiment:read")


@router.post("/-/stop-all", status_code=202, responses=errors(400))
@needs("experiment:run", everywhere=True)
async def stop_all_experiments(request: Request, key: Key) -> Reply[ExperimentStates]:
    """Stop all chaos experiments immediately."""
    command = AskTrial(experiment="", halts=True)
    await node_services(request).gate.proposer.propose(command, actor_of(request), key)
    return answer(await _all_statuses(request), 202)


@router.get("/{ref:jobref}/-/timeline", responses=errors(404))
async def experiment_timeline(request: Request, ref: str) -> Reply[ExperimentTimeline]:
    """Show run delays and failures over a chaos experiment, and when its fault was active."""
    services = services_of(request)
    experiment = find_resource(services, KINDS[EXPERIMENT], ref)
    return fetched(request, await run_in_threadpool(_timeline, services, experiment))


@router.post(
    "/{ref:jobref}/-/run",
    status_code=202,
    responses=errors(400, 404),
)
@needs("experiment:run")
async def run_experiment(request: Request, ref: str, key: Key) -> Reply[ExperimentStatus]:
    """Start a chaos experiment."""
    services = services_of(request)
    experiment = find_resource(services, KINDS[EXPERIMENT], ref)
    await services.gate.proposer.propose(
        AskTrial(experiment=experiment_name(experiment)), actor_of(request), key
    )
    return answer(await run_in_threadpool(_status_document, services, experiment), 202)


@router.post(
    "/{ref:jobref}/-/stop",
    status_code=202,
    responses=errors(400, 404),
)
@needs("experiment:run")
async def stop_experiment(request: Request, ref: str, key: Key) -> Reply[ExperimentStatus]:
    """Stop a chaos experiment immediately."""
    services = services_of(request)
    experiment = find_resource(services, KINDS[EXPERIMENT], ref)
    command = AskTrial(experiment=experiment_name(experiment), halts=True)
    await services.gate.proposer.propose(command, actor_of(request), key)
    return answer(await run_in_threadpool(_status_document, services, experiment), 202)


def _status_document(services: Services, experiment: Resource) -> ExperimentStatus:
    trial = services.view.trial(experiment_name(experiment))
    state = trial.verdict or ("new" if experiment.body.get("enabled", True) else "off")
    return {
        "experiment": experiment_name(experiment),
        "state": BEGINS if state != RUNS and is_start_requested(trial) else state,
        "begun_at": rfc3339(trial.begun_us or None),
        "ends_at": rfc3339(trial.until_us or None),
        "ended_at": rfc3339(trial.ended_us or None),
        "before": _counts_document(trial.before),
        "during": _counts_document(_counts_during(services, experiment, trial)),
        "notes": [{"at": rfc3339(note.at_us), "text": note.text} for note in trial.notes],
    }


_all_statuses = router.add_status_list(ExperimentStates, each(_status_document))
router.add_status(ExperimentStatus, each(_status_document))


def _counts_during(services: Services, experiment: Resource, trial: Trial) -> Measured:
    """Return the run counts during an experiment: final, or current while it is running."""
    if trial.verdict != RUNS:
        return trial.during
    runs = _due_runs(
        services, experiment, trial.begun_us, min(services.clock.now_us(), trial.until_us)
    )
    return runs.count(runs.open())


def _due_runs(services: Services, experiment: Resource, since: Instant, until: Instant) -> DueRuns:
    return DueRuns(
        services.view,
        services.history,
        experiment.namespace,
        spec_of(experiment).jobs,
        since,
        until,
    )


def _timeline(services: Services, experiment: Resource) -> ExperimentTimeline:
    trial, spec = services.view.trial(experiment_name(experiment)), spec_of(experiment)
    length_us, now = parse_duration(spec.duration), services.clock.now_us()
    since = trial.begun_us - length_us
    until = min(now, (trial.ended_us or now) + STEP_US) if trial.begun_us else since
    step_us = max(STEP_US, (until - since) // TIMELINE_POINTS_MAX // STEP_US * STEP_US)
    points = _due_runs(services, experiment, since, until).points(step_us)
    ended_us = trial.begun_us if FAULTS[spec.fault].once else trial.until_us
    return {
        "since": rfc3339(since if trial.begun_us else None),
        "until": rfc3339(until if trial.begun_us else None),
        "step_seconds": step_us / SECOND_US,
        "points": points,
        "faults": [
            {
                "since": rfc3339(trial.begun_us),
                "until": rfc3339(ended_us),
                "text": trial.notes[0].text,
            }
        ]
        if trial.until_us
        else [],
    }


def _counts_document(counts: Measured) -> TrialRuns:
    return {
        "runs": counts.runs,
        "failed": counts.failed,
        "missed": counts.missed,
        "skipped": counts.skipped,
        "unrecorded": counts.unrecorded,
        "open": counts.open,
        "excluded": counts.excluded,
        "retried": counts.again,
        "late_ms": counts.late_us / 1000,
    }
