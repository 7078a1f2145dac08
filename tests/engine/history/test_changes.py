"""What happened to an incident, as rows."""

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


def told(now: Incident, before: Incident | None = None, **fields: Any) -> list[dict[str, Any]]:
    event = IncidentChanged(incident=now, before=before, **{"jobs": JOBS} | fields)
    names = INCIDENTS.names[3:]
    return [dict(zip(names, one, strict=True)) for one in incident_changes(event, AT)]


def test_an_incident_is_followed_from_its_beginning_to_its_end() -> None:
    begun = incident(jobs=("job_a",), jobs_total=1)
    (row,) = told(begun)
    assert (row["change"], row["namespace"], row["jobs"]) == ("opened", "ops", JOBS)
    assert told(structs.replace(begun, last_us=5_000_000), begun) == []

    message = begun.message("channel/ops/chat", NotificationReason.OPENED, AT)
    waiting = structs.replace(begun, messages=(message,))
    assert told(waiting, begun) == []
    sent = structs.replace(message, due_us=None, delivered_us=AT + 1, attempts=2)
    heard = structs.replace(begun, messages=(sent,))
    (row,) = told(heard, waiting)
    assert (row["change"], row["channel"], row["message"]) == ("delivered", "ops/chat", "opened")
    assert (row["happened_at"], row["attempts"]) == (AT + 1, 2)
    lost = structs.replace(begun, messages=(structs.replace(sent, delivered_us=0, error="no"),))
    assert [one["change"] for one in told(lost, waiting)] == ["undelivered"]

    seen = structs.replace(heard, acknowledged_us=AT, by="ann", note="mine")
    (row,) = told(seen, heard, by="ann")
    assert (row["change"], row["changed_by"], row["note"]) == ("acknowledged", "ann", "mine")
    over = structs.replace(seen, resolved_us=AT)
    (row,) = told(over, seen)
    assert (row["change"], row["changed_by"]) == ("resolved", "")
    back = structs.replace(over, openings=2, acknowledged_us=0, resolved_us=0)
    assert [one["change"] for one in told(back, over)] == ["reopened"]


def test_what_is_not_of_one_namespace_has_none() -> None:
    for jobs, total in ((("ops/a", "web/b"), 2), (("ops/a",), 2), ((), 0)):
        (row,) = told(incident(jobs_total=total), jobs=jobs)
        assert row["namespace"] == ""
