"""The top of Overview: how the jobs are, what needs a user, and what runs next."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime, timedelta
from functools import partial
from operator import attrgetter
from typing import TYPE_CHECKING, Final
from zoneinfo import ZoneInfo

import streamlit as st

from app.console.panel import Element, element, panel, parts
from app.console.session import DEFAULT, Console
from app.console.table import Action, Item, Link, show_actions
from app.console.widgets.format import ago, clock, display_now
from app.console.widgets.run_filter import RunFilter
from app.console.widgets.time_range import TimeRange
from engine.core.english import counted
from pages.notifications.incident_actions import incident_actions
from pages.overview.attention import Problem, Situation, prior_change

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

KEY: Final = "inbox"
ROWS_SHOWN: Final = 6
ROWS_MAX: Final = 200
SHOW_ALL: Final = "all_problems"
"""The URL parameter that unfolds the list."""
UPCOMING_MIN: Final = 5


def show_inbox(console: Console, situation: Situation, problems: Sequence[Problem]) -> None:
    """Show the problems with their actions, beside the next runs."""
    actions: list[Action[Problem]] = incident_actions(console, attrgetter("incident"))
    shown = problems[: ROWS_MAX if SHOW_ALL in st.query_params else ROWS_SHOWN]
    rows = [_row(console, problem, actions) for problem in shown]
    safeguards = [*map(_safeguard_row, situation.missing_safeguards)]
    if not rows and safeguards:
        rows = [parts.item("No job needs you", "None is failing or waiting.", tone="good")]
    rows = rows or [parts.item("Nothing needs you", "No job is failing or waiting.", tone="good")]
    rows += safeguards
    upcoming = _coming_up(console, situation.overview, max(UPCOMING_MIN, 2 * len(rows) - 1))
    left = element("div", parts.items(*rows), _links(situation, len(problems) - len(shown)))
    titles = {problem.id: problem.title for problem in problems}
    started: list[tuple[str, list[Item]]] = []

    def start(label: str, identity: str) -> None:
        started.append((label, [Item(identity, titles.get(identity, identity))]))

    panel(
        _answer(situation, problems),
        parts.columns("aside", left, upcoming),
        key=KEY,
        actions={action.label: partial(start, action.label) for action in actions},
    )
    show_actions(KEY, actions, started[0] if started else None)


def _answer(situation: Situation, problems: Sequence[Problem]) -> Element:
    total = situation.overview["jobs_total"]
    failing = max(len(situation.failing_jobs), situation.overview.get("failing_total", 0))
    if total == 1:
        sentence = "Your job is failing." if failing else "Your job is fine."
    elif failing:
        sentence = f"{max(0, total - failing):,} of {total:,} jobs are fine."
    else:
        sentence = f"All {total:,} jobs are fine." if total else "There are no jobs here."
    waiting = sum(problem.tone != "muted" for problem in problems)
    aside = f"{counted(waiting, 'thing needs', 'things need')} you." if waiting else ""
    return parts.answer(sentence, aside)


def _row(console: Console, problem: Problem, actions: Sequence[Action[Problem]]) -> Element:
    notes, entries, cause = [problem.details], [], parts.code(problem.cause)
    if incident := problem.incident:
        cache = st.session_state.setdefault("_prior_changes", {})
        notes.append(prior_change(console, incident, cache))
        entries = [
            parts.button(a.label, a.label, problem.id) for a in actions if a.applies(problem)
        ]
        if cause and (run := incident["execution_id"]):
            cause = parts.link(Link("execution", {"id": run}), cause, look="quiet")
    elif cause:
        cause = parts.link(problem.link, cause, look="quiet")
    words = " · ".join(filter(None, notes))
    separator = " · " if problem.cause and words else ""
    tooltip = f"{problem.cause}{separator}{words}"
    namespace = problem.namespace if problem.namespace != DEFAULT else ""
    title = problem.title.removeprefix(f"{namespace}/")
    since = ago(problem.since, display_now()) if problem.since else ""
    return parts.item(
        element("span", title, " ", parts.toned(namespace), title=problem.title),
        element("span", cause, separator, words, title=tooltip),
        parts.menu(f"Actions for {problem.title}", *entries),
        parts.toned(since, tooltip=clock(problem.since, console.zone)),
        parts.link_button(problem.action, problem.link),
        tone=problem.tone,
    )


def _safeguard_row(missing: types.MissingSafeguard) -> Element:
    if missing["kind"] == "backup":
        risk = "If this disk fails, the jobs, secrets and results are lost."
        button = parts.link_button("Set up backups", Link("backups", {}))
    else:
        risk = "A failure is only shown here."
        button = parts.link_button("Add a channel", Link("channels", {"new": "channel"}))
    return parts.item(missing["message"], risk, button, tone="warn")


def _links(situation: Situation, hidden: int) -> Element | None:
    links = {}
    if hidden and SHOW_ALL not in st.query_params:
        links[f"Show {hidden:,} more"] = Link("", {SHOW_ALL: "true"})
    if advice := sum(notice["kind"] == "recommendation" for notice in situation.notices):
        links[counted(advice, "recommendation")] = Link("schedules", {})
    return parts.links(*(parts.link(target, label) for label, target in links.items()))


def _coming_up(console: Console, overview: types.Overview, count: int) -> Element:
    every_run = TimeRange.parse("all", "", "UTC")
    lines = [
        parts.line(
            parts.toned("now"),
            parts.link(
                Link("executions", RunFilter(every_run, status=status).params),
                f"{counted(number, 'run is', 'runs are')} {verb}",
            ),
        )
        for status, verb, number in (
            ("running", "in progress", overview["running"]),
            ("pending", "waiting", overview["pending"]),
        )
        if number
    ]
    for job in overview["up_next"]:
        at = datetime.fromisoformat(job["next_run"]).astimezone(ZoneInfo(console.zone))
        is_soon = at - display_now() < timedelta(hours=20)
        lines.append(
            parts.line(
                parts.toned(f"{at:%H:%M}", tooltip=clock(job["next_run"], console.zone)),
                parts.link(Link("job", {"id": job["job_id"]}), job["job_name"], look="quiet"),
                parts.toned("" if is_soon else f"{at:%a %-d %b}"),
            )
        )
    nothing = None if lines else parts.toned("Nothing is scheduled.")
    return parts.section("Coming up", "", *lines[:count], nothing)
