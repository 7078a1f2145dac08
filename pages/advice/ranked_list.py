"""The recommendations of all jobs as rows, the largest gain first."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import describe_gain
from app.client.recommendations import group_equal
from app.console.panel import Content, Element, element, panel
from app.console.panel.parts import (
    Tone,
    button,
    item,
    items,
    link,
    link_button,
    menu,
    section,
    toned,
    wrapped,
)
from app.console.session import Console
from app.console.table import Link
from app.console.widgets.button_keys import DROPPED
from app.console.widgets.format import ago, display_now, plain
from app.console.widgets.layout import offer_history
from engine.core.english import counted
from pages.advice import actions
from pages.advice.cards import sentence
from pages.advice.evidence import small_evidence
from pages.jobs.canaries import canary_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FIRST_ROWS: Final = 8
ALL, GROUP, DISMISSED = "advice_all", "advice_group", "advice_dismissed"


def ranked_list(console: Console, ranking: types.RankedRecommendations) -> None:
    """Show the recommendations, those that were dismissed or applied, and the trials."""
    if failed := ranking["failed"]:
        st.warning(f"The analysis of {plain(', '.join(failed))} failed. See the node's log.")
    rows = _Rows(console)
    panel(*rows.sections(ranking), key="recommendations", actions={"advice": rows.carry_out})
    for job_id in ranking["trials"]:
        canary_card(console, console.client.jobs.read(job_id))
    if not ranking["analyzed"]:
        offer_history(console)


class _Rows:
    """Builds the rows, and remembers what each of their buttons does."""

    def __init__(self, console: Console):
        self._console = console
        self._actions: dict[str, Callable[[], None]] = {}

    def carry_out(self, name: str) -> None:
        """Do what a button says, unless its recommendation has changed since it was drawn."""
        if name in self._actions:
            self._actions[name]()
        else:
            st.toast(DROPPED, icon=":material/warning:")

    def sections(self, ranking: types.RankedRecommendations) -> Iterator[Content]:
        """Yield the sections. What the user has just changed stays in the first, to offer Undo."""
        recent = st.session_state.get(actions.JUST_CHANGED, set())
        dismissed, applied = ranking.get("dismissed", []), ranking["applied"]
        shows_dismissed = bool(dismissed and st.query_params.get(DISMISSED))
        entries = group_equal(ranking["recommendations"])
        shown = entries if st.query_params.get(ALL) else entries[:FIRST_ROWS]
        rows = [self._applied(row) for row in applied if row["job_id"] in recent]
        # If the dismissed ones have their own section, a row here would list them twice.
        if not shows_dismissed:
            rows += (self._dismissed(row, "Undo") for row in dismissed if row["job_id"] in recent)
        rows += (row for entry in shown for row in self._entry(entry))
        toggle = Link("", {DISMISSED: "" if shows_dismissed else "true"})
        is_cut = ranking["truncated"]
        yield section(
            "For single jobs",
            "those with the largest gain; choose a namespace to see others" if is_cut else "",
            items(*rows) if rows else _nothing_found(ranking["analyzed"]),
            more=link(toggle, f"{len(dismissed)} dismissed") if dismissed else None,
        )
        if len(shown) < len(entries):
            yield link(Link("", {ALL: "true"}), f"Show all {len(entries)} recommendations")
        if shows_dismissed:
            restorable = (self._dismissed(row, "Restore") for row in dismissed)
            yield section("Dismissed", "", items(*restorable))
        if earlier := [row for row in applied if row["job_id"] not in recent]:
            yield section("Applied recommendations", "", items(*map(self._applied, earlier)))

    def _button(self, label: str, subject: str, action: Callable[[], None]) -> Element:
        self._actions[f"{label} {subject}"] = action
        return button(label, "advice", f"{label} {subject}")

    def _may_change(self, row: types.RankedRecommendation | types.AppliedRecommendation) -> bool:
        return self._console.may("job:update", row["namespace"])

    def _entry(self, rows: Sequence[types.RankedRecommendation]) -> Iterator[Element]:
        """Yield one row for the same advice to several jobs. A click on it lists them."""
        group = rows[0]["group"]
        is_open = len(rows) == 1 or st.query_params.get(GROUP) == group
        if len(rows) > 1:
            own = [row for row in rows if self._may_change(row) and actions.can_be_applied(row)]
            label, subject = f"Apply to {counted(len(own), 'job')}", [*map(actions.name_of, own)]
            apply = partial(actions.apply, self._console, own)
            yield item(
                f"{len(rows)} jobs: {group}",
                ", ".join(row["job_name"] for row in rows[:FIRST_ROWS]),
                self._button(label, str(hash(str(subject))), apply) if own else None,
                target=Link("", {GROUP: "" if is_open else group}),
                is_selected=is_open,
            )
        if is_open:
            yield from map(self._recommendation, rows)

    def _recommendation(self, row: types.RankedRecommendation) -> Element:
        main, *others = self._buttons(row)
        state: tuple[str, Tone] = ("" if row["enabled"] else "disabled", "muted")
        return item(
            _title(row),
            wrapped(_summary(row), tooltip=sentence(row["reason"])),
            toned("failing", "bad") if row.get("urgent") else toned(*state),
            small_evidence(row),
            main,
            menu(f"More for {row['job_name']}", *others),
            target=_details(row),
        )

    def _buttons(self, row: types.RankedRecommendation) -> list[Element]:
        """Return a recommendation's buttons, the main one first."""
        console, name, buttons = self._console, actions.name_of(row), []
        if self._may_change(row) and actions.can_be_applied(row):
            buttons.append(self._button("Apply", name, partial(actions.apply, console, [row])))
            if actions.can_be_tried(row):
                trial = self._button("Try it", name, partial(_trial_dialog, console, row))
                buttons.insert(0 if actions.needs_trial(row) else 1, trial)
        buttons.append(link_button("Show details", _details(row)))
        if self._may_change(row):
            dismiss = partial(actions.toggle_dismissed, console, row)
            buttons.append(self._button("Dismiss", name, dismiss))
        return buttons

    def _dismissed(self, row: types.RankedRecommendation, label: str) -> Element:
        restore = partial(actions.toggle_dismissed, self._console, row)
        return item(
            _title(row),
            "Dismissed for everyone, until this setting changes.",
            self._button(label, actions.name_of(row), restore) if self._may_change(row) else None,
            tone="muted",
            target=_details(row),
        )

    def _applied(self, row: types.AppliedRecommendation) -> Element:
        texts = [f"Applied by {row['by']} {ago(row['at'], display_now())}."]
        if row["predicted_gain"]:
            texts.append(f"Predicted: {describe_gain(row, 'predicted_gain')}.")
        if row["measured_gain"]:
            texts.append(f"Measured: {describe_gain(row, 'measured_gain')}.")
        subject, undo = (
            f"{row['job_id']} {row['version']}",
            partial(actions.undo, self._console, row),
        )
        return item(
            f"{row['job_name']}: {row['reason']}",
            " ".join(texts),
            self._button("Undo", subject, undo) if self._may_change(row) else None,
            tone="good",
            target=_details(row),
        )


def _title(row: types.RankedRecommendation) -> str:
    return f"{row['job_name']}: {row['title']}"


def _summary(row: types.RankedRecommendation) -> str:
    """Return the reason's first clause and the gain. The details have the rest, and the range."""
    if not any(row["gain"].values()):
        return sentence(row["reason"])
    clause = re.split(r"[,;:] ", row["reason"])[0]
    return f"{sentence(clause)} The change {describe_gain({**row, 'gain_range': []})}."


def _details(row: types.RankedRecommendation | types.AppliedRecommendation) -> Link:
    return Link("schedules", {"job": row["job_id"]})


def _nothing_found(analyzed: int) -> Element:
    return element(
        "p.muted",
        f"No recommendations for {counted(analyzed, 'job')} with runs. Chronos recommends a "
        "change when a job does worse at some hour or beside another job, or when its retries "
        "or its timeout do not fit its runs.",
    )


@st.dialog("Try another time")
def _trial_dialog(console: Console, row: types.RankedRecommendation) -> None:
    st.markdown(f"**{plain(_title(row))}**")
    actions.trial_form(console, row["job_id"], row["version"], row["change"]["schedule"])
