"""A job's open incident, approvals, anomalies and recommendations, as all pages show them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from app.console.panel import Element, parts
from app.console.session import Console
from app.console.table import Cell, Link, badge
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NOTICES_MAX: Final = 1_000


class Kind(NamedTuple):
    """How a kind of notice is shown: its badge, and the label of the link to its details."""

    label: str
    color: str
    action: str
    tone: parts.Tone


KINDS: Final = {
    "incident": Kind("incident", "orange", "Open the incident", "bad"),
    "approval": Kind("approval", "blue", "Approve or reject", "info"),
    "review": Kind("approval", "blue", "Review the change", "info"),
    "anomaly": Kind("anomaly", "violet", "Open the anomaly", "warn"),
    "recommendation": Kind("recommendation", "gray", "Open the recommendation", "muted"),
}


def read_notices(console: Console, job_ids: Sequence[str] | None = None) -> types.Notices:
    """Return the notices of some jobs, or else of all jobs in the chosen namespace."""
    namespace = None if job_ids else console.namespace or None
    return console.client.list_notices(job_id=job_ids, namespace=namespace, limit=NOTICES_MAX)


def notice_link(notice: types.Notice) -> Link:
    """Return the page on which the user acts on a notice."""
    identity, job = notice["id"], notice["job_id"]
    links = {
        "approval": Link("execution", {"id": identity}),
        "review": Link("job", {"id": job, "job_tab": "Versions"}),
        "anomaly": Link("anomalies", {"finding": identity}),
        "recommendation": Link("schedules", {"job": notice["job"]}),
        "incident": Link("notifications", {"incident": identity}),
    }
    return links[notice["kind"]]


def notice_badges(notices: Sequence[types.Notice]) -> list[Cell]:
    """Return a table cell's badges: one for each kind, which links to its first notice."""
    first = {KINDS[notice["kind"]].label: notice for notice in reversed(notices)}
    return [
        badge(label, KINDS[notice["kind"]].color, notice_link(notice))
        for label, notice in reversed(first.items())
    ]


def job_notices(console: Console, job_ids: Sequence[str]) -> list[types.Notice]:
    """Return the notices of a job and its steps, once each. Its page has a banner for a review."""
    notices = read_notices(console, job_ids)["notices"]
    distinct = {(row["kind"], row["id"], row["text"]): row for row in notices}
    return [notice for notice in distinct.values() if notice["kind"] != "review"]


def notices_summary(notices: Sequence[types.Notice]) -> str:
    """Count notices by their kind, as in "2 anomalies and 1 recommendation"."""
    counts = Counter(KINDS[notice["kind"]].label for notice in notices)
    return " and ".join(counted(count, label) for label, count in counts.items())


def notice_line(notice: types.Notice, step: str = "") -> Element:
    """Return a notice of a job or its step as one line, with a link to its details."""
    kind = KINDS[notice["kind"]]
    text = f"{step}: {notice['text']}" if step else notice["text"]
    link = parts.link(notice_link(notice), kind.action)
    return parts.line(kind.label.capitalize(), text, link, tone=kind.tone)
