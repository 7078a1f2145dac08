"""Console page for namespace quota usage, and for semaphores with their holders and queues."""

from __future__ import annotations

from collections.abc import Sequence
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final, Literal

import streamlit as st

from app.client.errors import ApiError
from app.console.page import Page
from app.console.panel import panel, parts
from app.console.saving import save_resource
from app.console.session import Console
from app.console.table import Cell, Column, Link, static_table, table, text, when
from app.console.widgets.button_keys import resource_key, subject_key
from app.console.widgets.format import plain, status_badge
from app.console.widgets.layout import confirm_button, empty_state, header, section
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Quotas",
    ":material/speed:",
    6,
    "Settings",
    kinds=("namespace", "semaphore"),
    needs="namespace:read",
    keywords="namespaces quotas semaphores mutex locks fair shares only one two at once database "
    "limits",
)
UsageField = Literal["jobs", "running", "begun_this_minute", "history_bytes"]
QUOTAS: Final[dict[str, tuple[UsageField, str]]] = {
    "max_jobs": ("jobs", "Jobs"),
    "max_concurrent_jobs": ("running", "Concurrent runs"),
    "max_executions_per_minute": ("begun_this_minute", "Runs per minute"),
    "max_history_bytes": ("history_bytes", "History (MB)"),
}
"""For each quota, the usage field that is counted against it and its title."""
MB: Final = 1_000_000


def render(console: Console) -> None:
    with header("Quotas", "namespace quotas, and semaphores that limit concurrent runs"):
        pass
    namespaces = console.client.namespaces.usage()["namespaces"]
    listed = [usage for usage in namespaces if console.namespace in ("", usage["name"])]
    if listed:
        panel(parts.answer(*_summary(listed)), key="quota_summary")
        _table(listed)
    else:
        empty_state(
            "No namespace yet",
            "A namespace is created with its first job. You can also define one here "
            "to give it quotas.",
            key="namespaces",
        )
    left, right = st.columns(2, gap="large")
    with left:
        semaphores = console.client.semaphores.usage()["semaphores"]
        _semaphores(
            console,
            [usage for usage in semaphores if console.namespace in ("", usage["namespace"])],
        )
        if console.may("semaphore:create"):
            _semaphore_form(console)
    if console.may("namespace:update"):
        with right:
            _namespace_form(console, {namespace["name"]: namespace for namespace in namespaces})


def _summary(namespaces: list[types.NamespaceUse]) -> tuple[str, str]:
    """Return which namespace is closest to a quota, and how many runs are waiting."""
    waiting = sum(namespace["waiting"] for namespace in namespaces)
    aside = f"{counted(waiting, 'run')} waiting." if waiting else "No run is waiting."
    limited = [namespace for namespace in namespaces if namespace["quotas"]]
    if not limited:
        return "No namespace has a quota.", aside
    fullest = max(limited, key=_highest_share)
    return f"{fullest['name']} is closest to a quota, at {_highest_share(fullest):.0%}.", aside


def _table(namespaces: list[types.NamespaceUse]) -> None:
    with section("Usage", counted(len(namespaces), "namespace"), key="namespaces_used"):
        values: dict[str, Sequence[Cell]] = {
            "name": [namespace["name"] for namespace in namespaces],
            "highest quota usage": [
                f"{_highest_share(namespace):.0%}" if namespace["quotas"] else ""
                for namespace in namespaces
            ],
            **{
                title[0].lower() + title[1:]: [_used(namespace, quota) for namespace in namespaces]
                for quota, (_, title) in QUOTAS.items()
            },
            "waiting": [namespace["waiting"] for namespace in namespaces],
            "owner": [namespace["owner"] for namespace in namespaces],
            "weight": [f"{namespace['weight']:g}" for namespace in namespaces],
        }
        filled = {
            title: cells
            for title, cells in values.items()
            if any(cell not in (None, "") for cell in cells)
        }
        static_table(filled, key="namespaces_table", noun="namespace")
        st.caption(
            "Waiting runs wait for a quota or a semaphore. "
            "When capacity is short, each namespace gets a share in proportion to its weight."
        )


def _highest_share(namespace: types.NamespaceUse) -> float:
    """Return the used share of the namespace's quota that is closest to its limit."""
    shares = [
        (namespace[QUOTAS[name][0]] or 0) / most if most else 1.0
        for name, most in namespace["quotas"].items()
    ]
    return min(1.0, max(shares))


def _used(namespace: types.NamespaceUse, quota: str) -> str:
    used, most = namespace[QUOTAS[quota][0]], namespace["quotas"].get(quota)
    unit = MB if quota == "max_history_bytes" else 1
    if used is None or (most is None and quota == "max_executions_per_minute"):
        return ""
    used_text = f"{round(used / unit):,}"
    return used_text if most is None else f"{used_text} of {round(most / unit):,}"


def _namespace_form(console: Console, namespaces: dict[str, types.NamespaceUse]) -> None:
    with section("Set quotas", key="namespace_form"):
        chosen = st.selectbox(
            "Namespace",
            list(namespaces),
            [*namespaces].index(console.namespace) if console.namespace in namespaces else None,
            key="namespace_chosen",
            accept_new_options=True,
            placeholder="Choose one, or type a new name",
        )
        if not chosen:
            return
        name = chosen.strip()
        is_described = name in namespaces and namespaces[name]["is_described"]
        stored = _namespace_resource(console, name) if is_described else {}
        with st.form(f"namespace_{name}", border=False):
            title = st.text_input("Title", stored.get("title", ""))
            row = st.columns(2)
            owner = row[0].text_input("Team that owns it", stored.get("owner", ""))
            weight = row[1].number_input(
                "Weight",
                0.01,
                100.0,
                float(stored.get("weight", 1.0)),
                help=(
                    "When dispatch capacity is short, a namespace with weight 2 gets twice "
                    "the share of one with weight 1."
                ),
            )
            quotas = _quota_fields(stored.get("quotas", {}))
            submitted = st.form_submit_button(
                "Save",
                type="primary",
                icon=":material/check:",
                key=resource_key("save", stored or {"name": name}),
            )
        if submitted:
            fields = {"name": name, "title": title, "owner": owner, "weight": weight}
            save_resource(
                console,
                "namespaces",
                stored | fields | {"quotas": quotas},
                version=stored.get("version"),
            )
        if stored and not namespaces[name]["jobs"]:
            _delete_button(console, "namespaces", name, resource_key("delete", stored))


def _namespace_resource(console: Console, name: str) -> dict[str, Any]:
    try:
        return dict(console.client.namespaces.read(name))
    except ApiError as error:
        if error.code not in ("NOT_FOUND", "FORBIDDEN"):
            raise
        return {}


def _quota_fields(stored: dict[str, int]) -> dict[str, int]:
    """Show the quota inputs and return their values. An empty input means no limit."""
    quotas = {}
    for column, (quota, (_, title)) in zip(st.columns(2) * 2, QUOTAS.items(), strict=True):
        unit = MB if quota == "max_history_bytes" else 1
        before = stored.get(quota)
        displayed = before if before is None or unit == 1 else max(1, before // unit)
        most = column.number_input(
            title,
            0 if quota == "max_jobs" else 1,
            None,
            displayed,
            step=1,
            placeholder="unlimited",
            key=f"quota_{quota}",
        )
        if most is not None:  # keep the exact value if it was only rounded for display
            quotas[quota] = before if before is not None and most == displayed else most * unit
    return quotas


def _semaphores(console: Console, semaphores: list[types.SemaphoreUse]) -> None:
    with section(
        "Semaphores", "limits on how many runs use a shared resource at once", key="semaphores"
    ):
        if not semaphores:
            st.caption(
                "Create a semaphore for a shared resource such as a database or a "
                "licence, and name it in the jobs that use it. Only as many of their "
                "runs as it has permits can run at once."
            )
        for semaphore in semaphores:
            name = f"{semaphore['namespace']}/{semaphore['name']}"
            with st.container(
                horizontal=True, vertical_alignment="center", key=f"semaphore_{name}"
            ):
                color = "orange" if semaphore["taken"] >= semaphore["permits"] else "green"
                taken = status_badge(
                    f"{semaphore['taken']:,} of {semaphore['permits']:,} taken", color
                )
                queue = status_badge(f"{semaphore['waiting']:,} waiting")
                waiting = f" {queue}" if semaphore["waiting"] else ""
                about = f" &nbsp; :gray[{plain(semaphore['description'])}]"
                st.markdown(f"**{plain(name)}** {taken}{waiting}{about}", width="stretch")
                if not semaphore["taken"] and not semaphore["waiting"]:
                    _delete_button(
                        console, "semaphores", name, subject_key(f"delete_{name}", semaphore)
                    )
            _runs(console, name, semaphore)


def _runs(console: Console, name: str, semaphore: types.SemaphoreUse) -> None:
    columns: list[Column[types.PlacedRun]] = [
        Column("Job", lambda row: text(row["job"], Link("execution", {"id": row["execution_id"]}))),
        Column("State", lambda row: "holds a permit" if row in semaphore["holders"] else "waiting"),
        Column("Since", lambda row: when(row["started_at"] or row["scheduled_time"], console.zone)),
    ]
    if runs := [*semaphore["holders"], *semaphore["line"]]:
        table(
            console,
            runs,
            columns,
            key=f"runs_{name}",
            noun="run",
            identify=itemgetter("execution_id", "job"),
            page_size=10,
        )


def _semaphore_form(console: Console) -> None:
    versions = {
        (semaphore["namespace"], semaphore["name"]): semaphore["version"]
        for semaphore in console.client.semaphores.list()
    }
    with st.expander("Create or edit a semaphore"):
        with st.form("semaphore", border=False):
            row = st.columns(3)
            name = row[0].text_input("Name", placeholder="db-load")
            namespace = row[1].text_input(
                "Namespace", console.default_namespace_for("semaphore:create")
            )
            permits = row[2].number_input(
                "Permits",
                1,
                100_000,
                1,
                help="How many runs may hold the semaphore at once. With 1, it is a mutex.",
            )
            about = st.text_input("Description", key="semaphore_about")
            submitted = st.form_submit_button(
                "Save semaphore",
                icon=":material/check:",
                key=subject_key("save_semaphore", versions),
            )
        if submitted:
            save_resource(
                console,
                "semaphores",
                {"name": name, "namespace": namespace, "permits": permits, "description": about},
                version=versions.get((namespace or "default", name)),
            )


def _delete_button(console: Console, plural: str, name: str, button_key: str) -> None:
    def delete() -> None:
        console.submit(
            f"delete_{plural}_{name}",
            lambda key: console.client.request("DELETE", f"/api/v1/{plural}/{name}", key=key),
            "Deleted",
        )

    effect = f"**{plain(name)}** will be deleted. This is refused if a job still uses it."
    confirm_button("Delete", button_key, effect, delete, ":material/delete:")
