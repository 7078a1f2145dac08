"""A table of resources with their states, in which the user chooses one row."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from operator import itemgetter
from typing import Any

from app.console.panel import panel, parts
from app.console.session import Console
from app.console.table import Column, Link, badge, chosen_id, table, text
from engine.core.english import counted


def show_health(noun: str, states: Sequence[tuple[str, str]], *, key: str) -> None:
    """Show how many resources need attention, given the label and colour of each one's state."""
    troubled = sum(color in ("red", "orange") for _, color in states)
    if not troubled:
        sentence = f"No {noun} needs attention."
    else:
        verb = "needs" if troubled == 1 else "need"
        sentence = f"{troubled:,} of {counted(len(states), noun)} {verb} attention."
    counts = Counter(label for label, _ in states).most_common()
    aside = ", ".join(f"{count:,} {label}" for label, count in counts)
    panel(parts.answer(sentence, f"{aside}."), key=f"{key}_health")


def select_status[S: Mapping[str, Any]](
    console: Console,
    kind: str,
    statuses: Sequence[S],
    columns: Sequence[Column[S]],
    colors: Mapping[str, str],
    *,
    labels: Mapping[str, str] | None = None,
    noun: str = "",
    with_health: bool = True,
) -> S:
    """Show each resource's name, state, `columns` and error, and return the chosen resource.

    Args:
        console: the context of the current page run.
        kind: the URL parameter. It is also the field with the name, if there is such a field.
        statuses: the rows. There must be at least one.
        columns: the columns that follow the state.
        colors: the colour for each state.
        labels: the text to show for states whose names in the API are not self-explanatory.
        noun: what a row is, if that is not `kind`.
        with_health: whether a sentence above the table sums up the states.
    """

    def state(row: S) -> tuple[str, str]:
        return (labels or {}).get(row["state"], row["state"]), colors.get(row["state"], "gray")

    if with_health:
        show_health(noun or kind, [*map(state, statuses)], key=kind)
    key, name = f"{kind}_table", itemgetter(kind if kind in statuses[0] else "name")
    chosen = chosen_id(key, kind, name(statuses[0]), console.namespace)
    status = next((row for row in statuses if name(row) == chosen), statuses[0])
    shown: list[Column[S]] = [
        Column("Name", lambda row: text(name(row), Link("", {kind: name(row)})), order=name),
        Column("State", lambda row: badge(*state(row)), order=itemgetter("state")),
        *columns,
    ]
    if any(row.get("error") for row in statuses):
        shown.append(Column("Error", itemgetter("error"), style="prose", is_minor=True))
    table(
        console,
        statuses,
        shown,
        key=key,
        noun=noun or kind,
        identify=lambda row: (name(row), name(row)),
        current=name(status),
        page_size=20,
    )
    return status
