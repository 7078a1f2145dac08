"""Console page for GitOps repositories: sync status, drift, and plans for branches."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.page import Page
from app.console.session import Console
from app.console.table import Column, when
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import plain
from app.console.widgets.layout import confirm_button, empty_state, header, section
from app.console.widgets.resource_form import edit_link, status_actions
from app.console.widgets.states import select_status
from engine.core.english import counted
from pages.gitops.plan_view import SHORT, show_ignored, show_lines, show_plan
from pages.gitops.repository_form import repository_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


PAGE = Page(
    "Git sync",
    ":material/source:",
    8,
    "Settings",
    needs="admin:cluster",
    keywords="git gitops github gitlab gitea sync drift branch commit plan repositories",
    kinds=("repository",),
)
STATES: Final = {
    "synced": "green",
    "new": "blue",
    "asking": "yellow",
    "failing": "red",
    "off": "gray",
}
PLANNED: Final = "repository_plan"
"""Session key of the displayed plan, stored with its repository and branch."""


def render(console: Console) -> None:
    with header("Git sync", console.times):
        status_actions(console, "repository", "repository", repository_form)
    repositories = console.client.repositories.list_states()["repositories"]
    if not repositories:
        empty_state(
            "No Git repository yet",
            "You can define jobs and all other resources as documents in Git, and the "
            "cluster syncs with them.",
            key="repositories",
        )
        return
    columns: list[Column[types.RepositoryStatus]] = [
        Column("Commit", lambda row: row["commit"][:SHORT], is_minor=True),
        Column(
            "Last sync",
            lambda row: when(row["synced_at"], console.zone),
            order=itemgetter("synced_at"),
        ),
        Column(
            "Resources",
            itemgetter("resources"),
            order=itemgetter("resources"),
            style="number",
            is_minor=True,
        ),
        Column(
            "Drifted",
            lambda row: len(row["drifted"]),
            order=lambda row: len(row["drifted"]),
            style="number",
        ),
    ]
    chosen = select_status(console, "repository", repositories, columns, STATES)
    _repository_details(console, console.client.repositories.status(chosen["repository"]))


def _repository_details(console: Console, status: types.RepositoryStatus) -> None:
    name = status["repository"]

    def sync(agreed: str = "") -> None:
        console.submit(
            f"sync_{name}_{agreed}",
            lambda key: console.client.repositories.sync(
                name, {"agreed": agreed}, idempotency_key=key
            ),
            "Sync requested",
        )

    with section(plain(name), "", key="repository"):
        if status["error"]:
            st.markdown(f":red[{plain(status['error'])}]")
        if removing := status["removing"]:
            st.markdown(
                f"Commit `{status['tried'][:SHORT]}` removes "
                f"{counted(len(removing), 'resource')}. This needs approval:"
            )
            show_lines(removing)
            effect = f"This deletes {counted(len(removing), 'resource')} and syncs everything else."
            # The key names the commit, so that a click cannot approve the deletions of a later one.
            key = subject_key("agree", name, status["tried"], removing)
            confirm_button("Approve deletion", key, effect, lambda: sync(status["tried"]))
        if changed := status["drifted"]:
            st.markdown("Changed in the cluster, and now different from Git:")
            show_lines([line for drifted in changed for line in _edits(drifted)])
        if warnings := status.get("warnings"):
            st.markdown(":orange[Warnings:]")
            show_lines(warnings)
        show_ignored(status)
        if status["state"] == "new":
            st.caption("The first sync has not finished yet.")
        elif status["state"] == "off":
            st.caption("Syncing is disabled for this repository.")
        elif not (removing or changed or status["error"]):
            st.caption("The cluster is in sync with the repository.")
        if st.button("Sync now", icon=":material/sync:", key=subject_key("sync_now", name)):
            sync()
        edit_link(console, "repository", name)
    with section("Plan", "What a branch would change if it were merged", key="repository_plan"):
        _plan(console, name)


def _plan(console: Console, name: str) -> None:
    """Show on request what a branch would change, and offer to merge it."""
    with st.form("plan", border=False):
        branch = st.text_input("Branch", placeholder="the latest commit")
        if st.form_submit_button("Show plan", icon=":material/difference:"):
            plan = console.attempt(
                lambda: console.client.repositories.plan(name, branch=branch or None)
            )
            st.session_state[PLANNED] = name, branch, plan
    planned, branch, plan = st.session_state.get(PLANNED, ("", "", None))
    if plan is None or planned != name:
        return
    show_plan(plan, "repository_plan")
    if branch and plan["changes"] and not plan["errors"]:
        with st.container(horizontal=True):
            for label, merge in (("Open a pull request", False), ("Merge", True)):
                effect = f"{plain(branch)} will be merged, and the cluster will apply this plan."
                if not merge:
                    effect = (
                        "A pull request will be opened for someone with merge permission to review."
                    )
                promote = partial(_promote, console, name, branch, plan["commit"], merge=merge)
                confirm_button(label, f"promote_{merge}", effect, promote, ":material/publish:")


def _promote(console: Console, name: str, branch: str, commit: str, *, merge: bool) -> None:
    """Merge a branch or open a pull request, unless the branch has moved since it was planned."""
    if console.client.repositories.plan(name, branch=branch)["commit"] != commit:
        st.warning("Nothing was done, because there are new commits. Show the plan again.")
        return
    done = console.carry_out(
        f"promote_{name}_{branch}_{merge}",
        lambda key: console.client.repositories.promote_branch(
            name, {"branch": branch, "merge": merge}, idempotency_key=key
        ),
    )
    if done is not None:
        console.flash(f"Merged as `{done['commit'][:SHORT]}`" if merge else done["url"])
        st.session_state.pop(PLANNED)
        st.rerun()


def _edits(drifted: types.Drifted) -> Iterator[str]:
    """Yield lines that describe a drifted resource: each changed field and who set it."""
    yield (
        f"{drifted['resource']} by {drifted['by']}"
        if drifted["by"]
        else f"{drifted['resource']} was deleted"
    )
    for edit in drifted.get("fields", ()):
        yield f"  {edit['field']}: {edit['here']!r} by {edit['by']}, {edit['git']!r} in Git"
