"""The marketplace's list of the jobs that were installed from templates, with their upgrades."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from app.console.panel import Content, Element, element, parts
from app.console.session import Console
from app.console.table import Link
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

STATES: Final = {
    "upgradable": "upgrade available",
    "current": "up to date",
    "version_unknown": "version no longer available",
    "gone": "template withdrawn",
}
SHOWN_MAX: Final = 1_000


def installed_jobs(console: Console) -> list[Content]:
    """Return the list of installed jobs, with those that can be upgraded first."""
    listed = console.client.templates.list_instances(namespace=console.namespace or None)
    if not listed["instances"]:
        hint = "A job that you install from a template is listed here, with its upgrades."
        return [parts.answer("Nothing installed yet.", hint)]
    order = [*STATES]
    jobs = sorted(listed["instances"], key=lambda job: (order.index(job["state"]), job["job_name"]))
    upgrades = f"{listed['upgradable']:,} can be upgraded." if listed["upgradable"] else ""
    omitted = f"Only the first {SHOWN_MAX:,} are listed. Choose a namespace to see others."
    return [
        parts.answer(f"{counted(len(jobs), 'job')} from templates.", upgrades),
        element("section", parts.items(*(_item(console, job) for job in jobs[:SHOWN_MAX]))),
        parts.toned(omitted) if len(jobs) > SHOWN_MAX else None,
        parts.no_match("No installed job matches."),
    ]


def _item(console: Console, job: types.TemplateInstance) -> Element:
    is_upgradable = job["state"] == "upgradable"
    version = (job["version"] or "no version") + f" → {job['latest_version']}" * is_upgradable
    name = f"{job['namespace']}/{job['job_name']}"
    upgrade = Link("template", {"job": job["job_id"], "version": "newest"})
    may_upgrade = is_upgradable and console.may("job:update", job["namespace"])
    item = parts.item(
        name,
        f"{job['template']} · {version}" + ("" if job["enabled"] else " · disabled"),
        parts.toned(STATES[job["state"]], "warn" if is_upgradable else "muted"),
        parts.link_button("Upgrade", upgrade) if may_upgrade else None,
        target=Link("job", {"id": job["job_id"]}),
    )
    return parts.searchable(item, name, job["template"], job["title"])
