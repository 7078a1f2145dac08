"""Console tab that compares and resolves concurrent edits from different regions."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.console.page import Tab
from app.console.session import Console
from app.console.table import Column, by_column, static_table, when
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, header, more_menu, section
from app.console.widgets.states import select_status
from engine.core.english import counted
from engine.model.expressions.expression import as_text

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Conflicts",
    needs="admin:cluster",
    keywords="regions merge versions edited at once federation resolve",
)
STATES: Final = {"open": "red", "settled": "gray", "decided": "green"}
LABELS: Final = {"settled": "resolved automatically", "decided": "resolved by a user"}
SHOWN: Final = 200


def render(console: Console) -> None:
    response = console.client.regions.conflicts(limit=SHOWN)
    with header("Regions", f"concurrent edits in different regions · {console.times}"):
        more_menu({"Refresh": st.rerun}, key="conflicts")
    _sync_errors(response["errors"])
    conflicts = response["conflicts"]
    if not conflicts:
        empty_state(
            "No conflicts",
            "If two regions edit the same resource concurrently, one edit wins. The "
            "other is listed here, and you can still apply it.",
            key="conflicts",
        )
        return
    columns: list[Column[types.RegionConflict]] = [
        Column(
            "Edited",
            lambda row: when(row["edited_at"], console.zone),
            order=itemgetter("edited_at"),
        ),
        Column("Region", itemgetter("region"), order=itemgetter("region")),
        Column(
            "Differing fields",
            lambda row: ", ".join(field["field"] for field in row["fields"]),
            style="prose",
            is_minor=True,
        ),
    ]
    _conflict_details(
        console, select_status(console, "conflict", conflicts, columns, STATES, labels=LABELS)
    )


def _sync_errors(errors: Mapping[str, str]) -> None:
    if errors:
        with st.expander(f"{counted(len(errors), 'resource')} out of sync between regions"):
            values = by_column(["resource", "reason"], [*errors.items()])
            static_table(values, key="sync_errors", noun="resource", wrapped=("reason",))


def _conflict_details(console: Console, conflict: types.RegionConflict) -> None:
    kind, namespace, name = conflict["resource"].split("/", 2)
    ref = f"{namespace}/{name}" if namespace else name
    edit = f"edit in {conflict['region']}"
    with section(plain(f"{kind} {ref}"), "", key="conflict"):
        if conflict["edit"] is None or conflict["present"] is None:
            verb = "deleted" if conflict["edit"] is None else "kept"
            state = "does not exist" if conflict["present"] is None else "exists"
            st.markdown(f"The {plain(edit)} {verb} this resource. It currently {state}.")
        elif not conflict["fields"]:
            st.markdown("Both versions are now identical.")
        else:
            rows = {
                "field": [field["field"] for field in conflict["fields"]],
                "current": [as_text(field["present"]) for field in conflict["fields"]],
                edit: [as_text(field["edit"]) for field in conflict["fields"]],
            }
            static_table(rows, key="conflict_fields", noun="field", wrapped=("current", edit))
        keep, take, _ = st.columns([1, 1, 2])
        with keep:
            _button(console, conflict, "Keep current version", "present")
        with take:
            _button(console, conflict, f"Apply the {edit}", "edit")


def _button(
    console: Console, conflict: types.RegionConflict, label: str, take: Literal["present", "edit"]
) -> None:
    name = conflict["conflict"]
    if not st.button(
        plain(label),
        key=subject_key(f"{take}_{name}", conflict["present"], conflict["edit"]),
        width="stretch",
    ):
        return
    act = partial(console.client.regions.decide_conflict, {"conflict": name, "take": take})
    console.submit(
        f"{take}_{name}", lambda key: act(idempotency_key=key), "Conflict resolved for all regions"
    )
