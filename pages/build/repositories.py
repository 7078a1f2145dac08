"""Repositories: documents in Git that the cluster keeps to, and what differs from them."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

import pandas as pd
import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, confirmed, empty_state, header
from app.console.widgets.states import chosen_of

PAGE = Page(
    "Repositories",
    ":material/source:",
    45,
    "Build",
    needs="admin:cluster",
    keywords="git gitops github gitlab gitea sync drift branch commit plan",
    kinds=("repository",),
)
STATES: Final = {
    "synced": "green",
    "new": "blue",
    "asking": "yellow",
    "failing": "red",
    "off": "gray",
}
RESULTS: Final = {"created": "green", "updated": "blue", "removed": "red"}
PLANNED: Final = "repository_plan"
"""Of which repository and branch a plan is shown, and that."""
SHORT: Final = 12
LISTED: Final = 100


def render(console: Console) -> None:
    with header("Repositories", f"documents in Git that the cluster keeps to · {console.times}"):
        if st.button("Refresh", icon=":material/refresh:"):
            st.rerun()
        console.link("New repository", "resources", kind="Repositories")
    found = console.client.repository_states()
    if not found:
        empty_state(
            "The cluster keeps to no repository yet",
            "Jobs and all else that people define can be documents in Git.",
            key="repositories",
        )
        return
    columns = {
        "state": [one["state"] for one in found],
        "repository": [one["repository"] for one in found],
        "commit": [one["commit"][:SHORT] for one in found],
        "since": [clock(one["synced_at"], console.zone) for one in found],
        "things": [one["things"] for one in found],
        "changed here": [len(one["drifted"]) for one in found],
        "why": [one["fault"] for one in found],
    }
    chosen = chosen_of("repository", columns, STATES, "repositories with their commits")
    _one(console, console.client.repository_status(chosen))


def _one(console: Console, one: Mapping[str, Any]) -> None:
    name = one["repository"]

    def sync(agreed: str = "") -> None:
        done = console.carry_out(
            f"sync_{name}_{agreed}",
            lambda key: console.client.sync_repository(name, agreed, idempotency_key=key),
            "It is being looked at",
        )
        if done is not None:
            st.rerun()

    with card(plain(name), "", key="repository"):
        if one["fault"]:
            st.markdown(f":red[{plain(one['fault'])}]")
        if removing := one["removing"]:
            st.markdown(
                f"Commit `{one['tried'][:SHORT]}` removes {counted(len(removing), 'thing')}. "
                "This needs approval:"
            )
            _list(removing)
            effect = f"{counted(len(removing), 'thing')} are deleted, and all else is synced."
            confirmed("Remove them", "agree", effect, lambda: sync(one["tried"]))
        if changed := one["drifted"]:
            st.markdown("Set here, and otherwise in Git:")
            _list([line for thing in changed for line in _edits(thing)])
        _ignored(one)
        if not (removing or changed or one["fault"]):
            st.caption("The cluster has what the repository says.")
        if st.button("Look now", icon=":material/sync:", key="sync_now"):
            sync()
    with card("Plan", "What a branch would change once it is merged", key="repository_plan"):
        _plan(console, name)


def _plan(console: Console, name: str) -> None:
    """What a branch would do, once somebody asks; and its promotion."""
    with st.form("plan", border=False):
        branch = st.text_input("Branch", placeholder="the latest commit")
        if st.form_submit_button("Show the plan", icon=":material/difference:"):
            plan = console.attempt(lambda: console.client.plan_repository(name, branch))
            st.session_state[PLANNED] = name, branch, plan
    planned, branch, plan = st.session_state.get(PLANNED, ("", "", None))
    if plan is None or planned != name:
        return
    st.markdown(f"`{plan['commit'][:SHORT]}`: {plain(plan['summary'])}")
    for fault in plan["faults"]:
        st.markdown(f":red[{plain(fault)}]")
    for warning in plan["warnings"]:
        st.markdown(f":orange[{plain(warning)}]")
    _ignored(plan)
    if changes := plan["changes"]:
        _changes(changes)
    if branch and changes and not plan["faults"]:
        with st.container(horizontal=True):
            for label, merge in (("Open a pull request", False), ("Merge", True)):
                effect = f"{plain(branch)} is merged, and the cluster does what the plan says."
                if not merge:
                    effect = "Whoever may merge it decides."
                promote = partial(_promote, console, name, branch, merge=merge)
                confirmed(label, f"promote_{merge}", effect, promote, ":material/publish:")


def _promote(console: Console, name: str, branch: str, *, merge: bool) -> None:
    done = console.carry_out(
        f"promote_{name}_{branch}_{merge}",
        lambda key: console.client.promote_branch(name, branch, merge=merge, idempotency_key=key),
    )
    if done is not None:
        console.flash(f"Merged as `{done['commit'][:SHORT]}`" if merge else done["url"])
        st.session_state.pop(PLANNED)
        st.rerun()


def _changes(changes: Sequence[Mapping[str, Any]]) -> None:
    st.dataframe(
        pd.DataFrame(
            {
                "result": [[one["result"]] for one in changes],
                "thing": [one["thing"] for one in changes],
                "fields": [", ".join(one["fields"]) for one in changes],
                "effect": [one["effect"] for one in changes],
                "cost": [one.get("cost", "") for one in changes],
            }
        ),
        hide_index=True,
        alt=f"{len(changes)} things that would change",
        column_config={
            "result": st.column_config.MultiselectColumn(
                options=list(RESULTS), color=list(RESULTS.values())
            )
        },
    )


def _edits(thing: Mapping[str, Any]) -> Iterator[str]:
    """A thing that differs, with each field, and who set it."""
    yield f"{thing['thing']} by {thing['by']}" if thing["by"] else f"{thing['thing']} was deleted"
    for edit in thing.get("fields", ()):
        yield f"  {edit['field']}: {edit['here']!r} by {edit['by']}, {edit['git']!r} in Git"


def _ignored(result: Mapping[str, Any]) -> None:
    if ignored := result.get("ignored"):
        st.markdown("Ignored files:")
        _list(ignored)


def _list(lines: list[str]) -> None:
    st.code("\n".join(lines[:LISTED]), language=None)
