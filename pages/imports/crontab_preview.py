"""Previews and imports a crontab line by line, adding jobs only for its new lines."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from http import HTTPStatus
from typing import Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.session import Console
from app.console.widgets.format import plain
from app.features.imports.crontab_jobs import create_jobs, present_jobs
from app.features.imports.importers.crontab.commands import CommandRunner, reference, secret_name_of
from app.features.imports.importers.crontab.rows import IMPORTED, Options, Row, read_crontab
from app.features.imports.importers.secrets import secret_names_in
from engine.model.jobs.job import COMMAND
from engine.model.resource import SECRET
from pages.imports.job_options import URL
from pages.imports.missing_resources import MissingResource
from pages.imports.preview import ImportResult, JobImport, Preview

_PRESENT: Final = "_import_present_jobs"


def forget_existing_jobs() -> None:
    """Make the next preview look up the namespace's jobs again."""
    st.session_state.pop(_PRESENT, None)


def preview_crontab(console: Console, job_import: JobImport) -> Preview:
    """Return what each line of a crontab would become.

    Raises:
        InvalidDocument: the file is not text, or an option is invalid.
    """
    options, secrets = job_import.options, dict[str, str]()

    def store_secret(variable: str, value: str) -> str:
        secrets[secret_name_of(variable)] = value
        return reference(variable)

    commands = CommandRunner(
        labels=options.labels,
        connection=options.connection,
        user=options.user,
        store_secret=store_secret,
    )
    rows = read_crontab(
        job_import.file.data,
        Options(
            url_template=options.url_template,
            is_direct=True,
            commands=None if options.runner == URL else commands,
            timeout="5m" if options.runner == URL else "24h",
            namespace=options.namespace,
            timezone=options.timezone,
            enabled=options.enabled,
            source=job_import.file.name,
            encoding=job_import.encoding,
            present=_existing_jobs(console, options.namespace),
        ),
    )
    documents = [row.document for row in rows if row.document]
    used = {name: secrets[name] for name in secret_names_in(documents) if name in secrets}
    return Preview(
        outcomes=["equal" if row.outcome == IMPORTED else row.outcome for row in rows],
        columns={
            "job": [row.job for row in rows],
            "line": [row.number for row in rows],
            "crontab": [row.text.strip() for row in rows],
            "notes": [" · ".join(filter(None, [row.reason, row.hint, *row.notes])) for row in rows],
        },
        command_jobs=sum(job.get("dispatch", {}).get("type") == COMMAND for job in documents),
        missing=_missing_secrets(console, options.namespace, used),
        run=partial(_create, console, rows, len(documents)),
    )


def _existing_jobs(console: Console, namespace: str) -> dict[str, str]:
    """Return the namespace's existing jobs, which are cached because there may be many."""
    if st.session_state.get(_PRESENT, (None,))[0] != namespace:
        st.session_state[_PRESENT] = (namespace, present_jobs(console.client, namespace))
    jobs: dict[str, str] = st.session_state[_PRESENT][1]
    return jobs


def _missing_secrets(
    console: Console, namespace: str, secrets: Mapping[str, str]
) -> list[MissingResource]:
    missing = []
    for name, value in secrets.items():
        ref = f"{namespace}/{name}"
        try:
            console.client.secrets.read(ref)
        except ApiError as error:
            if error.status == HTTPStatus.NOT_FOUND:
                problem = f"The jobs need the secret **{plain(ref)}**, which does not exist yet."
                missing.append(MissingResource(SECRET, ref, problem, {"value": {}}, value))
            elif not error.is_forbidden:  # a user who may not read secrets can still import
                raise
    return missing


def _create(console: Console, rows: Sequence[Row], total: int) -> ImportResult:
    done: list[tuple[Row, str]] = []
    errors = []
    progress = st.progress(0.0, "Importing")
    try:
        for batch in create_jobs(console.client, rows):
            done += batch
            progress.progress(len(done) / total, f"{len(done):,} of {total:,}")
    except Unreachable as error:
        errors.append(f"No response from the node: {error.reason}. Import again for the rest.")
    errors += [f"Line {row.number}: {row.reason}" for row, identity in done if not identity]
    return ImportResult(created=[row.job for row, identity in done if identity], errors=errors)
