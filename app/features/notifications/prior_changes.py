"""Finds the edits that were made just before an incident began."""

from __future__ import annotations

import orjson

from app.api.merge import differing_fields
from app.features.notifications.schemas import PriorChange
from engine.core.clock import DAY_US, rfc3339
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.incident import Incident
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View


def changes_before(view: View, history: Readable, incident: Incident) -> list[PriorChange]:
    """Return the edits of the last day, or since the first job's previous fire time. Blocks."""
    jobs = [*filter(None, (view.job(workflow_id(key)) for key in incident.root_jobs))]
    if not jobs:
        return []
    first_us = incident.first_us or incident.last_us
    previous_us = view.fires(jobs[0]).last_before(first_us) or first_us
    specs = [spec for job in jobs for spec in (job.spec, *job.spec.steps.values())]
    secrets = {f"secret/{name}" for spec in specs for name in spec.secrets}
    parameters = {
        "jobs": [job.id for job in jobs],
        "resources": [*secrets, *{f"connection/{spec.connection}" for spec in specs}],
        "since": min(previous_us, incident.opened_us - DAY_US),
        "until": incident.opened_us,
    }
    rows = fetch_all(history, sql("prior_changes"), parameters)
    changes: list[PriorChange] = []
    for at_us, kind, name, by, listed, before, after in rows:
        fields = orjson.loads(listed or "[]")
        if before:
            fields = [*differing_fields(orjson.loads(before), orjson.loads(after))]
        changes.append(PriorChange(kind=kind, name=name, fields=fields, by=by, at=rfc3339(at_us)))
    return changes
