"""The Results section of a job's Overview, which steps through the files of its days."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from datetime import date
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import display_now, exact_time, short_day
from app.console.widgets.live import showing_errors
from engine.model.jobs.image_form import ENGINES
from pages.files.file_card import ResultFile
from pages.files.results import STYLE, show_results
from pages.jobs.definition import protocol_of
from pages.jobs.shown_job import ShownJob

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

RESULTS_READ: Final = 400
RECENT_DAYS: Final = 300
"""An older date is shown with its year."""
RESULT_PARAM: Final = "result"
"""The URL parameter with the ID of the run whose files are shown."""


def job_results(console: Console, shown: ShownJob) -> None:
    """Show the files of the latest successful day, or of the chosen one, if the job has any."""
    protocol = protocol_of(shown.job)
    dispatch: Any = shown.job.get("dispatch")
    runs_in_image = protocol in ENGINES and "run" in dispatch[protocol]
    if not (runs_in_image or protocol in ("command", "workflow")):
        return
    results = console.client.jobs.list_results(shown.job["id"], limit=RESULTS_READ)
    if results["results"]:
        _results(console, shown, results["results"])


@st.fragment
def _results(console: Console, shown: ShownJob, results: Sequence[types.JobResult]) -> None:
    job = shown.job
    st.html(STYLE)
    with st.container(key="job_results", gap="xsmall"), showing_errors():
        with st.container(horizontal=True, vertical_alignment="center", gap="xsmall"):
            st.markdown("**Results**", width="stretch")
            run_id = _choose_run(console, job, results)
        files = [
            ResultFile(run_id, job["namespace"], job["name"], file)
            for file in console.client.executions.list_run_files(run_id)["files"]
            if not shown.step or file["name"].startswith(f"{shown.step}/")
        ]
        if files:
            show_results(console, files, key=f"results_{job['id']}")
        else:
            st.caption("This step left no files in that run.")


def _choose_run(console: Console, job: types.Job, results: Sequence[types.JobResult]) -> str:
    """Show the chosen day between buttons for its neighbours, and return its run."""
    labels = result_labels(results, console.zone_of(job))
    runs, key = [*labels], f"chosen_result_{job['id']}"
    chosen = st.query_params.get(RESULT_PARAM, "")
    if chosen not in labels:
        chosen = next(
            (result["execution_id"] for result in results if result["succeeded"]), runs[0]
        )
    position = runs.index(chosen)

    def choose(run_id: str = "") -> None:
        st.query_params[RESULT_PARAM] = run_id or st.session_state[key]

    def step_button(label: str, icon: str, target: int) -> None:
        exists = 0 <= target < len(runs)
        st.button(
            label,
            icon=icon,
            key=f"step_to_{label.split()[0].lower()}",
            disabled=not exists,
            on_click=choose,
            args=(runs[target] if exists else "",),
        )

    console.link("Open this run", "execution", id=chosen)
    step_button("Earlier results", ":material/chevron_left:", position + 1)
    st.session_state[key] = chosen
    st.selectbox(
        "Date of the results",
        runs,
        format_func=labels.__getitem__,
        key=key,
        on_change=choose,
        label_visibility="collapsed",
        width=44 + 7 * max(map(len, labels.values())),
    )
    step_button("Later results", ":material/chevron_right:", position - 1)
    return chosen


def result_labels(results: Sequence[types.JobResult], zone: str) -> dict[str, str]:
    """Return a distinct label for each run: its date, and its time if that date has several."""
    runs_per_day = Counter(result["date"] for result in results)
    today, seen, labels = display_now().date(), Counter[str](), {}
    for result in results:
        day = date.fromisoformat(result["date"])
        label = short_day(day) + (f" {day.year}" if (today - day).days > RECENT_DAYS else "")
        if runs_per_day[result["date"]] > 1:
            label += (
                f", {exact_time(result['fire_time'], zone).partition(' ')[2].removesuffix(':00')}"
            )
        seen[label] += 1
        if seen[label] > 1:  # a select box tells its options apart by their labels
            label += f" ({seen[label]})"
        labels[result["execution_id"]] = label if result["succeeded"] else f"{label} · failed"
    return labels
