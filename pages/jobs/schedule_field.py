"""The job form's Schedule field, which accepts an expression or plain English."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.target import has_error, show_field_error
from app.features.sql.calls import MODEL_TIMEOUT_S
from app.formats.document import write_yaml
from app.sdk.chronos_client.course import data_of
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_timing
from engine.timing.schedule_words import EXPRESSION, on_24_hour_clock
from pages.jobs.job_timing import TIMING
from pages.jobs.periods import after_upstream
from pages.jobs.plans import confirm_plan

_EXAMPLE: Final = "every weekday at 7:30"
_PARSED_KEY: Final = "_parsed_schedule"


def is_in_words(timing: Mapping[str, Any]) -> bool:
    """Return whether a job's schedule is English that still has to be translated."""
    try:
        parse_timing({name: timing[name] for name in ("schedule", "dialect")}, "")
    except InvalidDocument:
        return not EXPRESSION.match(timing["schedule"])
    return False


def schedule_field(
    console: Console, draft: Draft, values: Mapping[str, Any]
) -> tuple[dict[str, Any], dict[str, Any]]:
    """Show the field and how its words were understood, given the form's other `values`.

    Returns:
        The job fields that the text sets, and those of a proposal that the user has just accepted.
        Anything but the grammar's complete reading of a schedule is only proposed.
    """
    field = draft.field("schedule")
    has_upstream = bool(values["dependencies"] and values["dependencies"]["depends_on"])
    text = st.text_input(
        "Schedule",
        draft.base["schedule"],
        **field,
        placeholder=after_upstream(values) if has_upstream else f"{_EXAMPLE}, or 30 7 * * 1-5",
        help="Plain English, a cron expression, @daily, @every 90s or @at 2027-01-01T09:00:00Z. "
        "Separate several cron expressions with semicolons. A job with dependencies needs no "
        "schedule. To change another job, leave Name empty "
        "and write, for example: move nightly-backup to 7am.",
    )
    typed = {"schedule": text}
    if has_upstream and not text.strip():
        st.caption("It has the fire times, time zone and calendar of its upstream job.")
        show_field_error(draft, "schedule")
        return {"schedule": ""}, {}
    if not is_in_words({**values, **typed}):
        show_field_error(draft, "schedule")
        return typed, {}
    parsed = _parse(
        console,
        draft,
        {"input": on_24_hour_clock(text)}
        | {name: values[name] for name in ("timezone", "namespace")},
    )
    if not parsed:
        return typed, {}
    for note in parsed.get("notes", ()):
        st.caption(plain(note))
    if parsed["provider"] != "grammar":
        st.warning(f"Interpreted by the language model {plain(parsed['provider'])}. Check it.")
    if (plan := parsed.get("plan")) and plan["job_id"] and not values["name"]:
        effect = "This would change:" if plan["differences"] else "Nothing would change."
        st.markdown(f"**{plain(plan['job'])}** already exists. {effect}")
        confirm_plan(console, plan, on_saved=draft.discard)
        return typed, {}
    fields, partial = parsed["draft"], parsed.get("partial")
    if partial and partial["schedule"]:
        fields = fields | {name: partial[name] for name in ("schedule", "timezone")}
        unused = ", ".join(f"“{plain(words)}”" for words in partial["unused"])
        st.warning(f"**Not understood:** {unused}. Reword this, or use only the rest:")
        if parsed["message"].endswith(")"):  # a language model's error is in parentheses
            st.caption(plain(parsed["message"]))
    elif not (parsed["schedule"] and parsed["preview"]):
        question = parsed["message"] or f"Enter a schedule, such as {_EXAMPLE}."
        st.markdown(f":orange[:material/help: {plain(question)}]")
        row = st.container(horizontal=True, gap="xsmall")
        for choice in parsed["choices"]:
            answer = {field["key"]: f"{text}, {choice}"}
            row.button(plain(choice), on_click=st.session_state.update, args=(answer,))
        return typed, {}
    else:
        st.markdown(f"Understood as **{plain(parsed['preview']['words'])}** `{parsed['schedule']}`")
        if parsed["provider"] == "grammar" and fields.keys() <= {*TIMING}:
            return {"dialect": "debian", **fields}, {}
    fields = {name: value for name, value in fields.items() if name != "name" or not values[name]}
    if has_error(draft, "schedule"):
        st.markdown(":red[:material/error: Confirm these values before you save.]")
    st.code(write_yaml(fields), language="yaml")
    return typed, {"dialect": "debian", **fields} if st.button("Use these values") else {}


def _parse(console: Console, draft: Draft, sentence: dict[str, str]) -> Any:
    """Parse a sentence once, so that "in 2 hours" is saved as it was shown. None after an error."""
    request, parsed = st.session_state.get(_PARSED_KEY, (None, None))
    if request != (draft.identity, sentence) or not parsed:
        path = "/api/v1/assistant/parse"
        parsed = console.attempt(
            lambda: data_of(
                console.client.send("POST", path, document=sentence, timeout=MODEL_TIMEOUT_S)
            )
        )
        st.session_state[_PARSED_KEY] = (draft.identity, sentence), parsed
    return parsed
