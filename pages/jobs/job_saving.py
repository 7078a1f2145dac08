"""Saves the job editor's draft, merged with what other users saved meanwhile."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.client.policy_warnings import format_warning
from app.console.drafts import Draft
from app.console.saving import save_form
from app.console.session import Console
from app.console.widgets.format import plain
from app.formats.yaml_fields import read_object
from engine.core.errors import InvalidDocument
from engine.model.jobs.declared_inputs import declarations_in
from pages.jobs.definition import editable_fields
from pages.jobs.job_form import job_fields, text_with

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def document_to_save(draft: Draft, stored: Mapping[str, Any] | None) -> tuple[dict[str, Any], int]:
    """Return the draft's document, and the version of the job that it may replace.

    Changes that others saved are included, unless the draft changes one of the same fields.

    Raises:
        InvalidDocument: the draft's text is not valid YAML.
    """
    written = job_fields(draft.document())
    if stored is None:
        return written, 0
    base, newest = read_object(draft.initial_text), editable_fields(stored)
    # Enabling or disabling a job does not create a version.
    names = {"enabled"} & base.keys() if stored["version"] == draft.version else base | newest
    for name in names:
        if newest.get(name) == base.get(name):
            continue
        if name != "enabled" and written.get(name) not in (base.get(name), newest.get(name)):
            return job_fields(draft.document()), draft.version
        if name in newest:
            written[name] = newest[name]
        else:
            written.pop(name, None)
    return written, stored["version"]


def save_job(
    console: Console, draft: Draft, stored: Mapping[str, Any] | None
) -> tuple[types.Job, list[dict[str, Any]]]:
    """Save the draft, and return the job and any warnings. If that fails, rerun the page."""
    try:
        document, version = document_to_save(draft, stored)
    except InvalidDocument:
        draft.errors = [("", "Correct the YAML, and save again.")]
        st.rerun()

    def write(key: str) -> types.Job:
        jobs, edited = console.client.jobs, cast("types.JobDocument", document)
        if stored is None:
            return jobs.create(edited, idempotency_key=key)
        return jobs.update(stored["id"], edited, if_match=version, idempotency_key=key)

    intent = f"save_{draft.identity}_{version}_{hash(str(document))}"
    job, warnings = save_form(console, draft, intent, write)
    draft.secrets.clear()  # the text continues from the merged version, without typed secrets
    draft.text = text_with(draft.text, document_to_save(draft, stored)[0])
    return job, warnings


def run_saved_job(
    console: Console, job: types.Job, warnings: list[dict[str, Any]], *, is_merged: bool
) -> None:
    """Start a run of the job that was just saved and open it, or report why there is none."""
    if is_merged:
        problem = "it was not started, because it also has changes that another user saved"
    elif declarations_in(job):
        console.go("job", id=job["id"], action="run")
        return
    else:
        try:
            run = console.client.jobs.trigger(job["id"])
        except ApiError as error:
            problem = f"the run was refused: {error.message}"
        except Unreachable as error:
            problem = f"the run may not have started: {error.reason}"
        else:
            console.go("execution", id=run["id"])
            return
    messages = [f"Job saved, but {problem}", *map(format_warning, warnings)]
    console.flash("\n\n".join(map(plain, messages)), ":material/error:")
