"""Warns that nothing is set up to run some steps of a workflow, and shows what to change."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from typing import Any, Final

import streamlit as st
from streamlit.delta_generator import DeltaGenerator

from app.console.session import Console
from app.console.widgets.format import manual_link, plain
from engine.model.workflows.workflow_document import SCRIPT
from pages.jobs.prerequisites import Prerequisite, missing_prerequisite
from pages.workflows.canvas.graph import steps_of

NAMES_SHOWN: Final = 5
_DECIDING_OPTIONS: Final = ("mode", "labels", "connection", "url")
"""Steps that agree in these options need the same setup, so the node is asked once for them."""


def show_missing_prerequisites(
    console: Console, workflow: Mapping[str, Any], *, is_folded: bool = False
) -> None:
    """Show a warning for each missing prerequisite of a valid workflow's steps."""
    for missing, steps in _blocked_steps(console, workflow).items():
        names = plain(", ".join(steps[:NAMES_SHOWN]))
        if len(steps) > NAMES_SHOWN:
            names += f" and {len(steps) - NAMES_SHOWN:,} more"
        subject = f"The step {names}" if len(steps) == 1 else f"The steps {names}"
        title = f"{subject} cannot run yet."
        details: DeltaGenerator
        if is_folded:
            details = st.expander(title, icon=":material/warning:", type="compact")
            details.markdown(missing.problem)
        else:
            details = st.container(gap="xsmall")
            details.warning(f"**{title}** {missing.problem}", icon=":material/warning:")
        with details:
            st.markdown(missing.instruction)
            st.code(missing.code, language=None, wrap_lines=True)
            st.markdown(manual_link(missing.topic))


def _blocked_steps(console: Console, workflow: Mapping[str, Any]) -> dict[Prerequisite, list[str]]:
    checked: dict[str, Prerequisite | None] = {}
    blocked = defaultdict[Prerequisite, list[str]](list)
    for name, step in steps_of(workflow).items():
        protocol = "command" if step["type"] == SCRIPT else step["type"]
        config = step.get("config") or {}
        setup = repr([protocol, *map(config.get, _DECIDING_OPTIONS)])
        if setup not in checked:
            job = {"dispatch": {"type": protocol, protocol: config}}
            checked[setup] = missing_prerequisite(console, job)
        if missing := checked[setup]:
            blocked[missing].append(str(name))
    return blocked
