"""Input beside the job form in which the user describes a job in plain English."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from app.sdk.chronos_client.course import data_of
from pages.jobs.plans import confirm_plan

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

_SENTENCE_KEY: Final = "said_words"
_PARSED_KEY: Final = "said_found"
MODEL_TIMEOUT_S: Final = 150.0
"""Timeout for parsing a sentence, longer than the largest allowed `assistant.timeout`."""


def described_job() -> dict[str, Any]:
    """Return the new job's fields from the user's sentence, or {} if there is no sentence.

    If the sentence gives no time, the schedule is left empty, so that the user does not save the
    default schedule by mistake.
    """
    parsed: dict[str, Any] = st.session_state.get(_PARSED_KEY, {})
    is_new = (
        "draft" in parsed and parsed.get("about", "job") == "job" and not describes_existing_job()
    )
    if not is_new:
        return {}
    timing = {"schedule": ""}
    if (partial := parsed.get("partial")) and partial["schedule"]:
        timing = {"schedule": partial["schedule"], "timezone": partial["timezone"]}
    return {**timing, **parsed["draft"]}


def describes_existing_job() -> bool:
    """Return whether the user's sentence describes a change to an existing job."""
    plan = st.session_state.get(_PARSED_KEY, {}).get("plan") or {}
    return plan.get("action") in ("update", "none")


def forget_description() -> None:
    """Remove the user's sentence, so that the next new job starts from an empty form."""
    for key in (_SENTENCE_KEY, _PARSED_KEY):
        st.session_state.pop(key, None)


def job_description_input(console: Console, draft: Draft) -> None:
    """Read a plain-English job description, and refill the form from it without saving.

    A change to an existing job is shown as a plan.
    """
    parsed = st.session_state.get(_PARSED_KEY, {"input": ""})
    if not describes_existing_job():  # Streamlit drops the field while it is not shown
        st.session_state.setdefault(_SENTENCE_KEY, parsed["input"])
    with card("Describe the job", "optional; press Enter to fill in the form", key="said"):
        sentence = st.text_input(
            "What should happen, and when?",
            key=_SENTENCE_KEY,
            placeholder="call https://example.com/run every weekday at 9am, retry twice",
        )
        if sentence != parsed["input"]:
            response = _parse(console, sentence) if sentence.strip() else {}
            st.session_state[_PARSED_KEY] = {**response, "input": sentence}
            draft.close()
            st.rerun()
        if parsed.get("provider", "grammar") != "grammar":
            notice = (
                f"Interpreted by the language model {parsed['provider']}: check the result "
                "carefully"
            )
            st.markdown(f":violet-badge[:material/smart_toy: {plain(notice)}]")
        for note in parsed.get("notes", ()):
            st.caption(plain(note))
        if partial := parsed.get("partial"):
            _unused_words_warning(partial["unused"])
        message = parsed.get("message", "")
        # The warning names the unknown words already. A language model's error is in parentheses.
        is_repeated = partial and " mean here?" in message and not message.endswith(")")
        if message and not is_repeated:
            st.markdown(f":orange[:material/help: {plain(message)}]")
        with st.container(horizontal=True, gap="xsmall"):
            for choice in parsed.get("choices", ()):
                st.button(
                    plain(choice), key=f"said_{choice}", on_click=_append_choice, args=(choice,)
                )
        if parsed.get("about", "job") != "job":
            console.link("Ask this question on the SQL page", "sql", ask=sentence)
        if describes_existing_job():
            st.markdown(f"**{plain(parsed['plan']['job'])}** already exists. This would change:")
            confirm_plan(console, parsed["plan"])


def _unused_words_warning(unused: list[str]) -> None:
    quoted = ", ".join(f"“{plain(words)}”" for words in unused)
    st.warning(
        f"**Not used:** {quoted}. The form has everything else. Reword these parts, or set them "
        "in the form before you save. Notifications are under **Alerts**.",
        icon=":material/warning:",
    )


def _parse(console: Console, sentence: str) -> Any:
    body: types.Sentence = {
        "input": sentence,
        "timezone": console.zone,
        "namespace": console.default_namespace_for("job:create"),
    }
    response = console.client.send(
        "POST", "/api/v1/assistant/parse", document=body, timeout=MODEL_TIMEOUT_S
    )
    return data_of(response)


def _append_choice(choice: str) -> None:
    """Append a suggested phrase to the user's sentence."""
    st.session_state[_SENTENCE_KEY] = f"{st.session_state[_SENTENCE_KEY]}, {choice}"
