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
    return {"schedule": ""} | parsed["draft"] if is_new else {}


def describes_existing_job() -> bool:
    """Return whether the user's sentence describes a change to an existing job."""
    plan = st.session_state.get(_PARSED_KEY, {}).get("plan") or {}
    return plan.get("action") in ("update", "none")


def job_description_input(console: Console, draft: Draft) -> None:
    """Read a plain-English job description, and refill the form from it without saving.

    A change to an existing job is shown as a plan.
    """
    with card("In your own words", key="said"):
        sentence = st.text_input(
            "What should happen, and when?",
            key=_SENTENCE_KEY,
            placeholder="call https://example.com/run every weekday at 9am, retry twice",
        )
        parsed = st.session_state.get(_PARSED_KEY, {"input": ""})
        if sentence != parsed["input"]:
            response = _parse(console, sentence) if sentence.strip() else {}
            st.session_state[_PARSED_KEY] = {**response, "input": sentence}
            draft.discard()
            st.rerun()
        if parsed.get("provider", "grammar") != "grammar":
            notice = (
                f"Interpreted by the language model {parsed['provider']}: check the result "
                "carefully"
            )
            st.markdown(f":violet-badge[:material/smart_toy: {plain(notice)}]")
        if message := parsed.get("message"):
            st.markdown(f":orange-badge[:material/help: {plain(message)}]")
        with st.container(horizontal=True, gap="xsmall"):
            for choice in parsed.get("choices", ()):
                st.button(
                    plain(choice), key=f"said_{choice}", on_click=_append_choice, args=(choice,)
                )
        if parsed.get("about", "job") != "job":
            console.link("That is a question about the past: ask it in SQL", "sql", ask=sentence)
        if describes_existing_job():
            st.markdown(f"**{plain(parsed['plan']['job'])}** already exists. This would change:")
            confirm_plan(console, parsed["plan"])


def _parse(console: Console, sentence: str) -> Any:
    body: types.Sentence = {"input": sentence, "timezone": console.zone}
    response = console.client.send(
        "POST", "/api/v1/assistant/parse", document=body, timeout=MODEL_TIMEOUT_S
    )
    return data_of(response)


def _append_choice(choice: str) -> None:
    """Append a suggested phrase to the user's sentence."""
    st.session_state[_SENTENCE_KEY] = f"{st.session_state[_SENTENCE_KEY]}, {choice}"
