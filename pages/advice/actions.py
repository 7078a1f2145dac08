"""The buttons that apply and undo a job's recommendation."""

from __future__ import annotations

from collections.abc import Callable
from typing import Literal

import streamlit as st

from app.console.session import Console


def apply_button(
    console: Console,
    job_id: str,
    version: int,
    part: Literal["schedule", "retry"],
    on_applied: Callable[[], object] = lambda: None,
) -> None:
    """Show the button that applies a recommendation, unless the job changed after `version`."""
    name = f"advice_{job_id}_{part}_{version}"
    effect = "Saves a new version of the job. You can undo it."
    if not st.button("Apply", icon=":material/check:", type="primary", key=name, help=effect):
        return
    applied = console.carry_out(
        name,
        lambda key: console.client.jobs.apply_recommendations(
            job_id, part=part, if_match=version, idempotency_key=key
        ),
        "Recommendation applied",
    )
    if applied is not None:
        on_applied()
        st.rerun()


def undo_button(console: Console, job_id: str, version: int) -> None:
    """Show the button that rolls a job back to the version before `version`."""
    name = f"advice_undo_{job_id}_{version}"
    if not st.button("Undo", icon=":material/undo:", key=name):
        return
    before = version - 1
    undone = console.carry_out(
        name,
        lambda key: console.client.jobs.roll_back(job_id, before, idempotency_key=key),
        f"Rolled back to version {before}",
    )
    if undone is not None:
        st.rerun()


def sentence(text: str) -> str:
    """Turn a reason from the API into a sentence."""
    return text[:1].upper() + text[1:] + "."
