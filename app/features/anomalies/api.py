"""Routes for anomalies (`findings`) in job runs: list, inspect, acknowledge and resolve."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Annotated, Final, Literal

import msgspec
from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.anomaly_detection import RUNS_MAX
from analytics.anomaly_groups import by_group, combined
from analytics.feedback import HARMS, AnomalyType, anomaly_type, can_repeat, count_feedback, harm
from analytics.findings import ANALYST
from app.api import body
from app.api.deps import (
    Cursor,
    Key,
    Limit,
    Offset,
    actor_of,
    confirm_read,
    instant,
    node_of,
    parse_choices,
    services_of,
)
from app.api.envelope import errors, json_body
from app.api.job_lookup import find_job_id
from app.api.paging import page_of
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.anomalies.affected_runs import affected_runs
from app.features.anomalies.documents import group_document
from app.features.anomalies.progress import AnalysisProgress
from app.features.anomalies.reporting import is_orphaned
from app.features.anomalies.schemas import (
    Anomalies,
    AnomalyAnalysis,
    AnomalyFeedback,
    AnomalyPrecision,
    AnomalyRuns,
    FeedbackName,
    FeedbackSummary,
    Findings,
)
from app.features.anomalies.schemas import Finding as FindingShape
from app.features.anomalies.scoring import score_runs
from app.features.anomalies.wiring import anomaly_monitor
from engine.core.english import counted
from engine.core.errors import ChronosError
from engine.core.extras import missing_extra
from engine.guard.caller import access_of
from engine.model.finding import Feedback, Finding, FindingState, Recurrence
from engine.state.messages.findings import ChangeFinding, GiveFeedback
from engine.state.rules.findings import ANOMALY_RETENTION_US

if TYPE_CHECKING:
    from app.node.services import Services

router = ApiRouter(
    prefix="/api/v1",
    needs="execution:read",
    tags=["findings"],
    dependencies=[Depends(confirm_read)],
)

ACTIONS: Final = {
    "acknowledge": FindingState.ACKNOWLEDGED,
    "mute": FindingState.MUTED,
    "resolve": FindingState.RESOLVED,
    "reopen": FindingState.OPEN,
}


@router.get("/findings", responses=errors(400, 404))
async def list_findings(
    request: Request,
    state: Annotated[
        str | None,
        Query(
            description=(
                "Only anomalies in these states, separated by commas: open, acknowledged, muted "
                "or resolved."
            )
        ),
    ] = None,
    job_id: Annotated[
        str | None,
        Query(description="Only anomalies of this job, given by ID or namespace/name."),
    ] = None,
    limit: Limit = 100,
    cursor: Cursor = None,
    offset: Offset = 0,
    only_type: Annotated[
        AnomalyType | None, Query(alias="type", description="Only anomalies of this type.")
    ] = None,
    sort: Annotated[
        Literal["newest", "longest", "harm"],
        Query(
            description=(
                "`longest` lists long-lasting anomalies first, and `harm` the most harmful. Both "
                "list resolved ones last."
            )
        ),
    ] = "newest",
    namespace: Annotated[
        str | None, Query(description="Only anomalies of jobs in this namespace.")
    ] = None,
    feedback: Annotated[
        FeedbackName | None, Query(description="Only anomalies with this feedback.")
    ] = None,
    grouped: Annotated[
        bool | None,
        Query(
            description=(
                "List a group of anomalies as one, unless `job_id` or `feedback` is given. By "
                "default, only jobs that fail together are listed as one. If true, single slow "
                "runs are left out too, unless `type` or `feedback` is given."
            )
        ),
    ] = None,
) -> Reply[Findings]:
    """List the retained anomalies, by default the newest first."""
    services = services_of(request)
    states = parse_choices("state", [state], [*FindingState], "an anomaly state") if state else None
    only = await find_job_id(services, job_id, namespace) if job_id else None
    lists_slow_runs = not grouped or bool(only_type or feedback)
    selected = [
        finding
        for finding in services.view.findings()
        if not is_orphaned(finding, services.view)
        and (lists_slow_runs or not finding.is_single_slow_run)
        and (only is None or finding.job_id == only)
        and (not namespace or (services.view.job(finding.job_id) or finding).namespace == namespace)
        and (only_type is None or anomaly_type(finding) == only_type)
        and (feedback is None or finding.feedback == feedback)
    ]
    groups: dict[str, list[Finding]] = {}
    # An anomaly outside any group forms a group of its own.
    for finding in selected:
        is_grouped = finding.signal == "failures" if grouped is None else grouped
        group = finding.group if is_grouped and not (only or feedback) else ""
        groups.setdefault(group or finding.id, []).append(finding)
    listed = map(combined, groups.values())
    # States are filtered last, because a group's state follows from all of its members.
    matching = [finding for finding in listed if states is None or finding.state.value in states]
    order = {"newest": _newest_first, "longest": _longest_first, "harm": _most_harmful_first}[sort]
    page, following = page_of(matching, order, limit, cursor, offset)
    page_documents = [
        group_document(services, groups.get(finding.id, [finding])) for finding in page
    ]
    return fetched(
        request, {"findings": page_documents, "total": len(matching), "next_cursor": following}
    )


def _newest_first(finding: Finding) -> tuple[int | str, ...]:
    return -finding.last_us, finding.id


def _longest_first(finding: Finding) -> tuple[int | str, ...]:
    is_resolved = finding.state is FindingState.RESOLVED
    return int(is_resolved), finding.first_us - finding.last_us, *_newest_first(finding)


def _most_harmful_first(finding: Finding) -> tuple[int | str, ...]:
    is_resolved, *rest = _longest_first(finding)
    return is_resolved, HARMS.index(harm(finding)), *rest


@router.get("/findings/-/analysis")
async def anomaly_analysis(
    request: Request,
    namespace: Annotated[str | None, Query(description="Only the jobs in this namespace.")] = None,
) -> Reply[AnomalyAnalysis]:
    """Show how many jobs anomaly detection has examined."""
    node = node_of(request)
    if not node.config.analytics.enabled or missing_extra("analytics"):
        summary = "Anomaly detection is turned off"
        return fetched(request, {"state": "off", "jobs": 0, "examined": 0, "summary": summary})
    try:
        document = await node.leader_state(
            "/internal/anomalies", lambda: node.get(anomaly_monitor).progress_document()
        )
    except ChronosError:  # there is no leader
        document = {"is_behind": True}
    progress = msgspec.convert(document, AnalysisProgress)
    visible = access_of(actor_of(request)).namespaces_with("execution:read")
    names = [name for name in progress.jobs if name in visible and namespace in (None, "", name)]
    return fetched(request, _describe_progress(progress, names))


def _describe_progress(progress: AnalysisProgress, namespaces: Sequence[str]) -> AnomalyAnalysis:
    jobs = sum(progress.jobs[name] for name in namespaces)
    examined = sum(progress.examined.get(name, 0) for name in namespaces)
    summary = f"{examined:,} of {counted(jobs, 'job')} examined"
    analysis: AnomalyAnalysis = {
        "state": "current",
        "jobs": jobs,
        "examined": examined,
        "summary": summary,
    }
    if progress.has_failed:
        analysis["state"] = "failed"
        analysis["summary"] = "The latest analysis failed and will be retried; see the leader's log"
    elif progress.is_behind:
        analysis["state"] = "waiting"
        analysis["summary"] = "The latest runs have not been examined yet"
    elif examined < jobs:
        analysis["state"] = "running"
    elif not jobs:
        analysis["summary"] = "No job has enough runs to be examined yet"
    return analysis


@router.get("/findings/-/precision")
async def anomaly_precision(
    request: Request,
    namespace: Annotated[
        str | None, Query(description="Only anomalies of jobs in this namespace.")
    ] = None,
) -> Reply[AnomalyPrecision]:
    """Show how many anomalies of the last 30 days were false positives, by job and detector."""
    services = services_of(request)
    # Older anomalies are retained only if they have feedback, which would distort the counts.
    since_us = services.clock.now_us() - ANOMALY_RETENTION_US
    recent, names = [], {}
    for finding in services.view.findings():
        job = services.view.job(finding.job_id)
        location = (job or finding).namespace
        if not finding.ended_before(since_us) and (not namespace or location == namespace):
            recent.append(finding)
            names[finding.job_id] = f"{location}/{job.name if job else finding.job_name}"
    data: AnomalyPrecision = {
        "total": _summarize_feedback("all", recent),
        "jobs": _summarize_groups(recent, lambda finding: names[finding.job_id]),
        "detectors": _summarize_groups(recent, lambda finding: finding.detector),
    }
    return fetched(request, data)


def _summarize_groups(
    findings: Sequence[Finding], name_of: Callable[[Finding], str]
) -> list[FeedbackSummary]:
    groups: dict[str, list[Finding]] = defaultdict(list)
    for finding in findings:
        groups[name_of(finding)].append(finding)
    summaries = (_summarize_feedback(name, group) for name, group in groups.items())
    return sorted(summaries, key=lambda row: (-row["false_positives"], row["name"]))


def _summarize_feedback(name: str, findings: Sequence[Finding]) -> FeedbackSummary:
    counts = count_feedback(findings)
    return {
        "name": name,
        "reported": counts.reported,
        "false_positives": counts.false_positives,
        "expected": counts.expected,
        "precision": None if counts.precision is None else round(counts.precision, 4),
    }


@router.get("/findings/{finding_id}", responses=errors(404))
async def read_finding(request: Request, finding_id: str) -> Reply[FindingShape]:
    """Show an anomaly."""
    return fetched(request, _finding_by_id(request, finding_id))


@router.get("/findings/{finding_id}/runs", responses=errors(404))
async def list_anomaly_runs(request: Request, finding_id: str) -> Reply[AnomalyRuns]:
    """List the runs that an anomaly is about, such as its failed runs or its outliers."""
    services = services_of(request)
    finding = combined(_find_members(services, finding_id))
    job = services.view.job(finding.job_id)
    return fetched(request, await run_in_threadpool(affected_runs, services.history, finding, job))


def _finding_by_id(request: Request, finding_id: str) -> FindingShape:
    services = services_of(request)
    return group_document(services, _find_members(services, finding_id))


def _find_members(services: Services, finding_id: str) -> list[Finding]:
    """Return the anomaly with an ID, or the members of the group with it."""
    finding = services.view.finding(finding_id)
    if members := [finding] if finding else by_group(services.view.findings()).get(finding_id):
        return members
    raise not_found("finding", finding_id, "use an id listed by GET /api/v1/findings")


def _targets(
    services: Services, finding_id: str, key: str, *, with_resolved: bool
) -> dict[str, str]:
    """Return the ID of each anomaly that a request changes, with the request ID for that write.

    Members of a group that have recovered are left alone, unless all have.
    """
    members = [member for member in services.view.findings() if member.group == finding_id]
    current = [
        member
        for member in members
        if member.state is not FindingState.RESOLVED or (with_resolved and member.by != ANALYST)
    ]
    targets = {member.id: key and f"{key}:{member.id}" for member in current or members}
    return targets or {finding_id: key}


@router.post(
    "/findings/{finding_id}/feedback",
    responses=errors(400, 404, 409, 503),
    openapi_extra=json_body(AnomalyFeedback),
)
@needs("finding:update")
async def give_feedback(request: Request, finding_id: str, key: Key) -> Reply[FindingShape]:
    """Resolve an anomaly as a false positive or as expected, so that similar ones are not reported.

    To undo this, reopen the anomaly.
    """
    services = services_of(request)
    given = await body.read_model(request, AnomalyFeedback)
    feedback = Feedback(given.feedback)
    if given.repeats and feedback is not Feedback.EXPECTED:
        raise invalid("repeats", "applies only to an expected anomaly", "remove it")
    if given.repeats and not all(map(can_repeat, _find_members(services, finding_id))):
        reason = "does not apply to an ongoing slowdown or speedup, or an hour that keeps failing"
        raise invalid("repeats", reason, "remove it, or mark the slowdown after it has ended")
    repeats = Recurrence(given.repeats) if given.repeats else None
    for target, request_id in _targets(services, finding_id, key, with_resolved=True).items():
        command = GiveFeedback(id=target, feedback=feedback, repeats=repeats, note=given.note)
        await services.gate.proposer.propose(command, actor_of(request), request_id)
    return answer(_finding_by_id(request, finding_id))


@router.post(
    "/findings/{finding_id}/{action}",
    responses=errors(400, 404, 503),
)
@needs("finding:update")
async def judge_finding(
    request: Request,
    finding_id: str,
    action: Literal["acknowledge", "mute", "resolve", "reopen"],
    key: Key,
    note: Annotated[
        str, Query(max_length=1000, description="A note on the reason, stored with the anomaly.")
    ] = "",
) -> Reply[FindingShape]:
    """Acknowledge, mute, resolve or reopen an anomaly. A muted one stays hidden until it ends.

    Every action except `resolve` removes the anomaly's feedback.
    """
    services = services_of(request)
    targets = _targets(services, finding_id, key, with_resolved=action == "reopen")
    for target, request_id in targets.items():
        command = ChangeFinding(id=target, state=ACTIONS[action], note=note)
        await services.gate.proposer.propose(command, actor_of(request), request_id)
    return answer(_finding_by_id(request, finding_id))


@router.get("/jobs/{ref:jobref}/anomalies", responses=errors(400, 404))
async def job_anomalies(
    request: Request,
    ref: str,
    detector: Annotated[
        str | None,
        Query(description="Name of the detector. Defaults to `duration_outlier`."),
    ] = None,
    runs: Annotated[int, Query(ge=1, le=2000)] = RUNS_MAX,
    metric: Annotated[
        str,
        Query(description="Score this metric, `cpu_ms` or `peak_memory_bytes`, not the duration."),
    ] = "",
    until: Annotated[
        str | None, Query(description="Score the latest runs before this time (RFC 3339).")
    ] = None,
) -> Reply[Anomalies]:
    """Score a job's latest runs with one anomaly detector.

    The response has each run's value and expected range, which runs were outside it, and the job's
    version changes.
    """
    services, until_us = services_of(request), instant(until, "until") if until else None
    return fetched(
        request,
        await run_in_threadpool(score_runs, services, ref, detector, runs, metric, until_us),
    )
