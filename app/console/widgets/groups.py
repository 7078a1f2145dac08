"""Select boxes for an existing job, namespace or tag that also accept a typed name."""

from __future__ import annotations

from typing import Any, Final, Literal

import streamlit as st

from app.console.session import Console
from engine.core.english import counted
from engine.core.ids import is_job_id

JOBS_OFFERED: Final = 200
GroupKind = Literal["tags", "namespaces"]
KINDS: Final[dict[str, GroupKind]] = {"Tag": "tags", "Namespace": "namespaces"}


def group_choice(console: Console, label: str, *, key: str, **options: Any) -> str | None:
    """Show a namespace or tag select box, and return the choice, or None if there is none.

    A tag is returned as `key:value`.

    Args:
        console: the context of the current page run.
        label: a key of `KINDS`.
        key: the Streamlit key of the field.
        options: more arguments for `st.selectbox`.
    """
    sizes = _sizes(console, KINDS[label])
    chosen: str | None = st.selectbox(
        label,
        list(sizes),
        None,
        format_func=lambda name: (
            f"{name} · {counted(sizes[name], 'job')}" if name in sizes else name
        ),
        key=key,
        accept_new_options=True,
        placeholder=f"Choose a {label.lower()}",
        **options,
    )
    return chosen


def job_choice(console: Console, *, key: str, **options: Any) -> str:
    """Show a job select box, and return a reference to the job, or "" if it is empty.

    A name that is typed alone is in the chosen namespace.

    Args:
        console: the context of the current page run.
        key: the Streamlit key of the field.
        options: more arguments for `st.selectbox`.
    """
    namespace = console.namespace or None
    jobs = console.client.jobs.list(limit=JOBS_OFFERED, namespace=namespace).first()["jobs"]
    chosen: str | None = st.selectbox(
        "Job",
        [f"{job['namespace']}/{job['name']}" for job in jobs],
        None,
        key=key,
        accept_new_options=True,
        **{"placeholder": "Choose a job", **options},
    )
    ref = (chosen or "").strip()
    is_name_alone = ref and "/" not in ref and not is_job_id(ref)
    return f"{namespace}/{ref}" if namespace and is_name_alone else ref


def _sizes(console: Console, kind: GroupKind) -> dict[str, int]:
    return {group["name"]: group["jobs"] for group in console.client.list_groups()[kind]}
