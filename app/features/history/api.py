"""REST routes that prune the history, and delete imported runs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import Annotated

from fastapi import Query
from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.deps import Key, actor_of, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer, not_found
from app.api.routing import ApiRouter, needs
from app.features.history.schemas import HistoryPruned, ImportDeleted
from app.features.history.writes import WAIT_S, carry_out
from app.writes.policies import add_warning
from engine.core.ids import imported_job_id
from engine.history.readable import fetch_all
from engine.history.storage.run_rows import imported_by
from engine.history.store import History
from engine.model.finding import Finding
from engine.state.messages.imports import DeleteHistory, PruneHistory

router = ApiRouter(prefix="/api/v1/retention", needs="admin:cluster", tags=["retention"])


@router.post("/prune", responses=errors(409, 503))
async def prune_history(request: Request, key: Key) -> Reply[HistoryPruned]:
    """Apply the retention policy on all nodes now, and shrink their history files."""
    services = services_of(request)
    history = services.context.history
    removed, size = history.removed, history.size_bytes
    finished = await carry_out(services, PruneHistory(), actor_of(request), key)
    return answer(
        {
            "finished": finished,
            "deleted_rows": history.removed - removed,
            "bytes_before": size,
            "bytes_after": history.size_bytes,
        }
    )


@router.delete("/imports/{label}", responses=errors(404, 409, 503))
@needs("admin:cluster", is_delegated=True)
async def delete_import(
    request: Request,
    label: str,
    key: Key,
    namespace: Annotated[str | None, Query(min_length=1)] = None,
    dry_run: Annotated[bool, Query(description="Only count the runs.")] = False,
) -> Reply[ImportDeleted]:
    """Delete the runs that were imported under a label, on all nodes and in cold storage.

    This needs `admin:cluster`, or the role `namespace:admin` in `namespace`, which defaults to your
    only namespace, or else to all. Runs on legal hold are deleted when their hold is.
    """
    services, actor = services_of(request), actor_of(request)
    command = DeleteHistory(labels=(label,), namespace=namespace or services.access.only_namespace)
    services.gate.proposer.check(command, actor)
    history = services.context.history
    await services.gate.proposer.barrier()
    await run_in_threadpool(history.wait_for, services.view.last_import(label), WAIT_S)
    labels = await run_in_threadpool(_labels, history, label, command.namespace)
    if label not in labels:
        raise not_found("import", label, "one of " + (", ".join(labels[:50]) or "none"))
    before = await run_in_threadpool(_count_runs, history, label, command.namespace)
    if len(before) > 1 and not dry_run:
        message = (
            f"{label} had runs in {', '.join(before)}; name a namespace to delete only its runs"
        )
        add_warning("import", ("", label), "namespace", message)
    if not dry_run:
        stored = services.view.findings()
        ids = await run_in_threadpool(_anomaly_ids, history, label, command.namespace, stored)
        command = structs.replace(command, anomalies=ids)
    finished = not dry_run and await carry_out(services, command, actor, key)
    remaining = await run_in_threadpool(_count_runs, history, label, command.namespace)
    return answer(
        {
            "label": label,
            "finished": finished,
            "deleted": before.total() - remaining.total(),
            "remaining": remaining.total(),
            "namespaces": dict(before),
        }
    )


def _labels(history: History, label: str, namespace: str) -> list[str]:
    """Return a namespace's labels, and `label` if it was used: its runs may be in cold storage."""
    query = """
        SELECT target FROM audit
        WHERE action = 'import_executions' AND outcome = 'accepted' AND target <> ''
            AND ($1 = '' OR target = $2)
        UNION SELECT node_id[8:] FROM executions
        WHERE starts_with(node_id, 'import:') AND $1 IN ('', namespace) ORDER BY 1
    """
    return [label for (label,) in fetch_all(history, query, [namespace, label])]


def _count_runs(history: History, label: str, namespace: str) -> Counter[str]:
    """Count the runs of an import by namespace."""
    query = """
        SELECT namespace, count(*) FROM executions WHERE node_id = ? AND ? IN ('', namespace)
        GROUP BY 1 ORDER BY 1
    """
    return Counter(dict(fetch_all(history, query, [imported_by(label), namespace])))


def _anomaly_ids(
    history: History, label: str, namespace: str, findings: Sequence[Finding]
) -> tuple[str, ...]:
    """Return the anomalies that point to a run of an import, or to a job that only it has."""
    query = """
        SELECT id FROM executions
        WHERE node_id = ? AND ? IN ('', namespace) AND id IN (SELECT unnest(?::VARCHAR[]))
    """
    values = [imported_by(label), namespace, [finding.execution_id for finding in findings]]
    run_ids = {run_id for (run_id,) in fetch_all(history, query, values)}
    return tuple(
        finding.id
        for finding in findings
        if finding.execution_id in run_ids
        or finding.job_id
        == imported_job_id(label, namespace or finding.namespace, finding.job_name)
    )
