"""Job routes: list, create, read, enable, disable and delete, plus fire times and stats."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import Counter
from collections.abc import Callable, Sequence
from heapq import nlargest, nsmallest
from operator import itemgetter
from typing import Annotated, Any, Final, Literal, cast

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, read_object
from app.api.deps import (
    Cursor,
    IfVersion,
    Key,
    Limit,
    Offset,
    actor_of,
    confirm_read,
    instant,
    node_of,
    parse_tag_filters,
    services_of,
    window_us,
)
from app.api.envelope import Envelope, documents, errors, json_body
from app.api.fire_time_explanations import explain_fire_time, unfinished_run
from app.api.fire_times import past_fires, timing_document, why_document
from app.api.job_lookup import find_job
from app.api.paging import decode_cursor, encode_cursor
from app.api.problems import Refusal, Reply, answer, fetched, invalid
from app.api.routing import ApiRouter, needs
from app.features.executions.queries import catch_up
from app.features.jobs.documents import add_compact_forms, add_recent_runs, dry_run_job, job_model
from app.features.jobs.schemas import (
    Batch,
    Created,
    EditedJob,
    Job,
    Jobs,
    JobStats,
    ListedJob,
    NextFires,
)
from app.features.jobs.schemas import Why as WhyShape
from engine.core import limits
from engine.core.errors import ChronosError, InvalidDocument, Problem
from engine.model.credentials.redaction import redacted_url
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.health import Health, HealthName
from engine.model.jobs.job import Job as StoredJob
from engine.state.view import View
from engine.state.view.jobs import name_key

router = ApiRouter(
    prefix="/api/v1/jobs", needs="job:read", tags=["jobs"], dependencies=[Depends(confirm_read)]
)

Sort = Literal[
    "name",
    "-name",
    "health",
    "-health",
    "next_run",
    "-next_run",
    "last_run",
    "-last_run",
    "created_at",
    "-created_at",
]
SortKey = tuple[Any, str, str]
"""Sort key of a job: the requested field, then the namespace and name as tiebreakers."""
KeyedJob = tuple[SortKey, StoredJob]
_NEVER: Final = 1 << 60
_TROUBLE_FIRST: Final = (
    Health.FAILING,
    Health.MISSED,
    Health.WAITING_FOR_APPROVAL,
    Health.PAUSED,
    Health.HEALTHY,
    Health.DISABLED,
)


@router.get("", responses=errors(400))
async def list_jobs(
    request: Request,
    namespace: str | None = None,
    enabled: bool | None = None,
    failing: Annotated[
        bool | None,
        Query(
            description=(
                "Only jobs whose health is failing or missed. If false, only the other jobs."
            )
        ),
    ] = None,
    tag: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only jobs with this tag, as `key:value` or `key`. Repeat to require several tags."
            )
        ),
    ] = None,
    q: Annotated[
        str | None,
        Query(description="Only jobs with these words in their name, description, URL or tags."),
    ] = None,
    sort: Sort = "name",
    recent: Annotated[
        int,
        Query(
            ge=0,
            le=50,
            description=(
                "Add this many `recent_runs`, and the schedule description `words`, to each job."
            ),
        ),
    ] = 0,
    limit: Limit = limits.LIST_ROWS.maximum,
    cursor: Cursor = None,
    offset: Offset = 0,
    health: Annotated[HealthName | None, Query(description="Only jobs in this state.")] = None,
    host: Annotated[
        str, Query(description="Only commands for workers with this label `host`.")
    ] = "",
    compact: Annotated[bool, Query(description="Add the field `compact` to each job.")] = False,
    workflow: Annotated[
        bool | None, Query(description="Only workflows. If false, only the other jobs.")
    ] = None,
    summary: Annotated[bool, Query(description="Add the field `health_counts`.")] = False,
) -> Reply[Jobs]:
    """List jobs with optional filters. The default order is by namespace and name.

    `sort=health` lists failing jobs first and disabled jobs last.
    """
    services = services_of(request)
    now_us = services.clock.now_us()
    has_health = _health_filter(services.view, now_us, health, failing)
    predicate = _filter(namespace, enabled, has_health, tag or [], q, host, workflow)
    after: SortKey | None = None
    if cursor is not None:
        kinds = (str, str, str, str) if sort.removeprefix("-") == "name" else (str, int, str, str)
        written, *key_parts = decode_cursor(cursor, kinds)
        if written != sort:
            raise invalid(
                "cursor",
                f"belongs to a list with a different sort order, sort={written}",
                "use the same sort on every page",
            )
        after = (key_parts[0], str(key_parts[1]), str(key_parts[2]))
    # Run off the event loop, because scanning 100,000 jobs would delay every other response.
    page, total, has_more = await run_in_threadpool(
        _page, services.view, predicate, sort, after, limit, offset, now_us
    )
    job_documents = [cast(ListedJob, job_model(services, job)) for _, job in page]
    if compact:
        await run_in_threadpool(
            add_compact_forms, services, [job for _, job in page], job_documents
        )
    if recent:
        await run_in_threadpool(
            add_recent_runs, services, [job for _, job in page], job_documents, recent
        )
    listed: Jobs = {
        "jobs": job_documents,
        "total": total,
        "next_cursor": encode_cursor(sort, *page[-1][0]) if has_more and page else None,
    }
    if summary:
        listed["health_counts"] = await run_in_threadpool(
            _health_counts, services.view, namespace, now_us
        )
    return fetched(request, listed)


def _health_counts(view: View, namespace: str | None, now_us: int) -> dict[str, int]:
    health_of = view.health_lookup(now_us)
    counts = Counter(health_of(job) for job in view.jobs() if namespace in (None, job.namespace))
    return {state.value: counts[state] for state in _TROUBLE_FIRST}


def _page(
    view: View,
    predicate: Callable[[StoredJob], bool] | None,
    sort: Sort,
    after: SortKey | None,
    limit: int,
    offset: int,
    now_us: int,
) -> tuple[list[KeyedJob], int, bool]:
    """Return a page of jobs with their sort keys, the total, and whether more follow.

    The job at the cursor may have been deleted. Only as many jobs are sorted as the page needs.
    """
    descending = sort.startswith("-")
    field = sort.removeprefix("-")
    if field == "name":
        jobs = view.jobs_by_name()
        if predicate is not None:
            jobs = [job for job in jobs if predicate(job)]
        return _page_by_name(jobs, after, limit, offset, descending=descending)
    keys = _sort_keys(view, field, now_us)
    rows = [(keys(job), job) for job in view.jobs() if predicate is None or predicate(job)]
    total = len(rows)
    if after is not None:
        rows = [row for row in rows if (row[0] < after if descending else row[0] > after)]
    choose = nlargest if descending else nsmallest
    page = choose(offset + limit, rows, key=itemgetter(0))
    return page[offset:], total, len(rows) > len(page)


def _page_by_name(
    jobs: Sequence[StoredJob],
    after: SortKey | None,
    limit: int,
    offset: int,
    *,
    descending: bool,
) -> tuple[list[KeyedJob], int, bool]:
    """Like `_page`, for jobs that are already sorted, so that skipping jobs costs nothing."""
    total = len(jobs)
    if descending:
        end = max(0, total - offset) if after is None else bisect_left(jobs, after, key=name_key)
        first = max(0, end - limit)
        page, has_more = jobs[first:end][::-1], first > 0
    else:
        first = offset if after is None else bisect_right(jobs, after, key=name_key)
        page, has_more = jobs[first : first + limit], first + limit < total
    return [(name_key(job), job) for job in page], total, has_more


def _health_filter(
    view: View, now_us: int, health: HealthName | None, failing: bool | None
) -> Callable[[StoredJob], bool] | None:
    """Return a predicate for the filters on health, or None if there are none."""
    if health is None and failing is None:
        return None
    states = {Health(health)} if health else set(Health)
    wanted = {state for state in states if failing in (None, state.is_failing)}
    health_of = view.health_lookup(now_us)
    return lambda job: health_of(job) in wanted


def _filter(
    namespace: str | None,
    enabled: bool | None,
    has_health: Callable[[StoredJob], bool] | None,
    tags: list[str],
    q: str | None,
    host: str,
    workflow: bool | None,
) -> Callable[[StoredJob], bool] | None:
    """Return a predicate for the job list's filters, or None if there are no filters."""
    pairs = parse_tag_filters(tags)
    terms = q.casefold().split() if q else []
    if (
        namespace is None
        and enabled is None
        and has_health is None
        and workflow is None
        and not (pairs or terms or host)
    ):
        return None

    def wanted(job: StoredJob) -> bool:
        if namespace is not None and job.namespace != namespace:
            return False
        if enabled is not None and job.enabled is not enabled:
            return False
        if workflow is not None and job.spec.is_workflow is not workflow:
            return False
        if has_health is not None and not has_health(job):
            return False
        if host and all(f"host={host}" not in part.labels for part in job.spec.parts):
            return False
        job_tags = job.spec.tags
        for key, value in pairs:
            if key not in job_tags or value not in (None, job_tags[key]):
                return False
        if terms:
            spec = job.spec
            text = " ".join(
                [
                    job.id,
                    spec.namespace,
                    spec.name,
                    spec.description,
                    redacted_url(spec.url),  # so that searching cannot reveal secrets
                    spec.schedule,
                ]
                + [f"{key}:{value}" for key, value in job_tags.items()]
            ).casefold()
            return all(term in text for term in terms)
        return True

    return wanted


def _sort_keys(view: View, field: str, now_us: int) -> Callable[[StoredJob], SortKey]:
    """Return a sort key function. Keys end in namespace and name, so pages never overlap."""
    if field == "health":
        health_of = view.health_lookup(now_us)
        return lambda job: (_TROUBLE_FIRST.index(health_of(job)), job.namespace, job.name)
    if field == "next_run":
        return lambda job: (view.next_run(job) or _NEVER, job.namespace, job.name)
    if field == "last_run":

        def last_run(job: StoredJob) -> tuple[int, str, str]:
            last = view.last_run(job.id)
            return (last.scheduled_us if last else 0, job.namespace, job.name)

        return last_run
    return lambda job: (job.created_at, job.namespace, job.name)


@router.post(
    "",
    status_code=201,
    responses=documents(201, Envelope[Job], 400, 409, 503, dry_run=Envelope[EditedJob]),
    openapi_extra=json_body(JobDocument),
)
@needs("job:create")
@accepts(limits.BULK_BODY)
async def create_job(request: Request, key: Key, dry_run: bool = False) -> Reply[Job | EditedJob]:
    """Create a job. With `dry_run`, only validate it and show the result (200)."""
    services = services_of(request)
    document = await read_object(request)
    jobs = await services.gate.jobs.create(
        [document], actor=actor_of(request), request_id=key, dry_run=dry_run
    )
    if dry_run:
        return answer(dry_run_job(services, jobs[0]))
    job = jobs[0]
    headers = {"Location": f"/api/v1/jobs/{job.id}"}
    return answer(job_model(services, job), 201, headers)


@router.post(
    "/batch",
    status_code=201,
    responses=documents(201, Envelope[Created], 400, 409, 503, dry_run=Envelope[Created]),
    openapi_extra=json_body(Batch),
)
@needs("job:create")
@accepts(limits.BULK_BODY)
async def create_batch(request: Request, key: Key, dry_run: bool = False) -> Reply[Created]:
    """Create up to 10,000 jobs atomically. Errors name fields like `jobs[3].schedule`."""
    services = services_of(request)
    document = await read_object(request)
    jobs = document.get("jobs")
    problems = [
        Problem(name, "is not a known field", 'send {"jobs": [...]}')
        for name in document
        if name != "jobs"
    ]
    if not isinstance(jobs, list) or not 1 <= len(jobs) <= limits.BATCH_JOBS.maximum:
        hint = f"a list of 1 to {limits.BATCH_JOBS.maximum} job objects"
        reason = f"has {len(jobs)} entries" if isinstance(jobs, list) else "is not a list"
        problems.append(Problem("jobs", reason if "jobs" in document else "is missing", hint))
    else:
        problems += [
            Problem(f"jobs[{position}]", "is not an object", 'send {"name": ..., ...}')
            for position, job in enumerate(jobs)
            if not isinstance(job, dict)
        ]
    if problems or not isinstance(jobs, list):
        raise InvalidDocument(problems)
    try:
        created = await services.gate.jobs.create(
            jobs, actor=actor_of(request), request_id=key, dry_run=dry_run
        )
    except InvalidDocument as error:
        if len(jobs) > 1:
            raise
        # For a single document, the write service reports fields without a list index.
        raise InvalidDocument(
            Problem(f"jobs[0].{problem.field}", problem.reason, problem.hint)
            for problem in error.problems
        ) from None
    data: Created = {"created": 0 if dry_run else len(created), "ids": [job.id for job in created]}
    return answer(data, 200 if dry_run else 201)


@router.get("/{ref:jobref}/next", responses=errors(400, 404))
async def job_next_fires(
    request: Request,
    ref: str,
    count: Annotated[int, Query(ge=1, le=1000)] = 10,
    past: Annotated[
        int, Query(ge=0, le=1000, description="Number of past fire times to include.")
    ] = 0,
) -> Reply[NextFires]:
    """List a job's upcoming fire times, even if the job is disabled."""
    services = services_of(request)
    job = find_job(services, ref)
    now = services.clock.now_us()
    fires = services.view.fires(job)
    timing = await run_in_threadpool(timing_document, job, fires, now, count, services.view)
    timing["past"] = await run_in_threadpool(past_fires, job, fires, now, past)
    return fetched(request, cast(NextFires, {"job_id": job.id, "enabled": job.enabled, **timing}))


@router.get("/{ref:jobref}/why", responses=errors(400, 404))
async def explain_job(
    request: Request,
    ref: str,
    at: Annotated[
        str,
        Query(
            description="The time to explain (RFC 3339). Defaults to the job's latest fire time."
        ),
    ] = "",
) -> Reply[WhyShape]:
    """Explain from recorded facts why a job did or did not run at a time, or whether it will."""
    services = services_of(request)
    job = find_job(services, ref)
    now = services.clock.now_us()
    moment = instant(at, "at") if at else services.view.fires(job).last_before(now + 1) or now
    await catch_up(services)
    is_queued = await _waits_for_slot(request, job.id, moment)
    explanation = await run_in_threadpool(
        explain_fire_time,
        services.view,
        services.history,
        job.id,
        moment,
        now,
        waits_for_slot=is_queued,
    )
    return fetched(request, cast(WhyShape, {"job_id": job.id, **why_document(explanation)}))


async def _waits_for_slot(request: Request, job_id: str, fire_us: int) -> bool:
    """Return whether a fire time's attempt has begun, but is still in the leader's queue."""
    node = node_of(request)
    run = unfinished_run(node.view, job_id, fire_us)
    if run is None or run.wait_reason:
        return False
    try:
        return await node.leader_state(
            f"/internal/slot-wait?run={run.id}", lambda: node.dispatch.worker.is_queued(run.id)
        )
    except ChronosError:  # there is no leader
        return False


@router.get("/{ref:jobref}/stats", responses=errors(400, 404))
@needs("execution:read")
async def job_stats(request: Request, ref: str, window: str = "24h") -> Reply[JobStats]:
    """Show a job's run statistics for a time window that ends now."""
    services = services_of(request)
    span = window_us(window)
    job = find_job(services, ref)
    now = services.clock.now_us()
    stats = await run_in_threadpool(services.queries.job_stats, job.id, span, now)
    return fetched(request, cast(JobStats, stats))


@router.post("/{ref:jobref}/enable", responses=errors(404, 409, 503))
@needs("job:enable")
async def enable_job(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Enable a job, so that it runs on its schedule. This also approves its version."""
    return await _set_enabled(request, ref, key, enabled=True)


@router.post("/{ref:jobref}/disable", responses=errors(404, 503))
@needs("job:disable")
async def disable_job(request: Request, ref: str, key: Key) -> Reply[Job]:
    """Disable a job. Running attempts finish, and runs waiting for a retry are cancelled."""
    return await _set_enabled(request, ref, key, enabled=False)


@router.post("/{ref:jobref}/approve", responses=errors(404, 409, 503))
@needs("job:enable")
async def approve_job(request: Request, ref: str, key: Key, if_version: IfVersion) -> Reply[Job]:
    """Approve a job's version without enabling the job. `If-Match` names the reviewed version."""
    services = services_of(request)
    job = find_job(services, ref)
    approved = await services.gate.jobs.approve(
        job, if_version or job.version, actor=actor_of(request), request_id=key
    )
    return answer(job_model(services, approved))


async def _set_enabled(request: Request, ref: str, key: str, *, enabled: bool) -> Reply[Job]:
    services = services_of(request)
    job = await services.gate.jobs.set_enabled(
        find_job(services, ref).id, enabled, actor=actor_of(request), request_id=key
    )
    return answer(job_model(services, job))


@router.get("/{ref:jobref}", responses=errors(404))
async def read_job(request: Request, ref: str) -> Reply[Job]:
    """Show a job, given by ID or `namespace/name`."""
    services = services_of(request)
    job = find_job(services, ref)
    return fetched(request, job_model(services, job), version=job.version)


@router.delete("/{ref:jobref}", responses=errors(404, 409, 503))
@needs("job:delete")
async def delete_job(request: Request, ref: str, key: Key, if_version: IfVersion) -> Reply[Job]:
    """Delete a job and cancel its open runs. Its history is kept."""
    services = services_of(request)
    job = find_job(services, ref)
    if if_version is not None and if_version != job.version:
        reason = f"specifies version {if_version}, but the job is at version {job.version}"
        problem = Problem("If-Match", reason, "read the job again")
        raise Refusal("CONFLICT", f"If-Match {reason}", [problem])
    deleted = await services.gate.jobs.delete(job.id, actor=actor_of(request), request_id=key)
    return answer(job_model(services, deleted))
