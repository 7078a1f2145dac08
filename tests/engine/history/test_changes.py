"""History rows for the changes of an incident."""

from __future__ import annotations

from typing import Any

from msgspec import structs

from engine.history.storage.changes import incident_changes
from engine.history.storage.schema import INCIDENTS
from engine.model.incident import Incident, NotificationReason
from engine.state.messages.incidents import IncidentChanged
from tests.kit.incidents import incident

AT = 9_000_000
JOBS = ("ops/a",)


def change_rows(
    now: Incident, before: Incident | None = None, **fields: Any
) -> list[dict[str, Any]]:
    event = IncidentChanged(incident=now, before=before, **{"jobs": JOBS} | fields)
    names = INCIDENTS.names[3:]
    return [dict(zip(names, values, strict=True)) for values in incident_changes(event, AT)]


def test_each_stage_of_an_incident_produces_a_row() -> None:
    begun = incident(jobs=("job_a",), jobs_total=1)
    (row,) = change_rows(begun)
    assert (row["change"], row["namespace"], row["jobs"]) == ("opened", "ops", JOBS)
    assert change_rows(structs.replace(begun, last_us=5_000_000), begun) == []

    message = begun.message("channel/ops/chat", NotificationReason.OPENED, AT)
    waiting = structs.replace(begun, messages=(message,))
    assert change_rows(waiting, begun) == []
    sent = structs.replace(message, due_us=None, delivered_us=AT + 1, attempts=2)
    delivered = structs.replace(begun, messages=(sent,))
    (row,) = change_rows(delivered, waiting)
    assert (row["change"], row["channel"], row["message"]) == ("delivered", "ops/chat", "opened")
    assert (row["happened_at"], row["attempts"]) == (AT + 1, 2)
    lost = structs.replace(begun, messages=(structs.replace(sent, delivered_us=0, error="no"),))
    assert [change["change"] for change in change_rows(lost, waiting)] == ["undelivered"]

    acknowledged = structs.replace(delivered, acknowledged_us=AT, by="ann", note="mine")
    (row,) = change_rows(acknowledged, delivered, by="ann")
    assert (row["change"], row["changed_by"], row["note"]) == ("acknowledged", "ann", "mine")
    over = structs.replace(acknowledged, resolved_us=AT)
    (row,) = change_rows(over, acknowledged)
    assert (row["change"], row["changed_by"]) == ("resolved", "")
    back = structs.replace(over, openings=2, acknowledged_us=0, resolved_us=0)
    assert [change["change"] for change in change_rows(back, over)] == ["reopened"]


def test_an_incident_not_confined_to_one_namespace_has_none() -> None:
    for jobs, total in ((("ops/a", "web/b"), 2), (("ops/a",), 2), ((), 0)):
        (row,) = change_rows(incident(jobs_total=total), jobs=jobs)
        assert row["namespace"] == ""
