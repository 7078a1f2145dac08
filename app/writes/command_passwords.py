"""Refuses a password that a user writes into a command."""

from __future__ import annotations

import re

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.command_passwords import Password
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.document import parse_job
from engine.model.jobs.hidden_commands import command_passwords
from engine.model.jobs.job import Job, JobSpec
from engine.model.templates.template import Template
from engine.model.templates.template_document import sample_values
from engine.model.templates.template_rendering import render_template

_VARIABLE = re.compile(r"[A-Z][A-Z0-9_]*")


def check_command_passwords(spec: JobSpec, stored: Job | None) -> None:
    """Refuse new passwords, and a `***` for which none is stored.

    A line that was imported or adopted may have passwords, because it must keep running as it is.
    """
    found = command_passwords(spec)
    known = {old.value for _, old in command_passwords(stored.spec)} if found and stored else set()
    is_imported = spec.tags.get("source") == "crontab" or {"source", "origin"} <= spec.tags.keys()
    problems = []
    for field, password in found:
        if password.value in known:
            continue
        if password.value == HIDDEN:
            reason = f"has a hidden password for {_subject(password)}, and none is stored for it"
            problems.append(Problem(field, reason, secret_hint(password)))
        elif not is_imported:
            problems.append(Problem(field, _plain_text_reason(password), secret_hint(password)))
    InvalidDocument.raise_if_any(list(dict.fromkeys(problems)))


def check_template_passwords(template: Template, text: str) -> None:
    """Refuse a template whose text has a password in a command, where its readers would see it."""
    try:
        spec, _ = parse_job(render_template(template, sample_values(template)))
    except InvalidDocument:  # it needs real values, and each of its jobs is checked
        return
    InvalidDocument.raise_if_any(
        [
            Problem(f"job.{field}", _plain_text_reason(password), secret_hint(password))
            for field, password in command_passwords(spec)
            if password.value in text and password.value not in sample_values(template).values()
        ]
    )


def _plain_text_reason(password: Password) -> str:
    return f"has a password for {_subject(password)} in plain text"


def _subject(password: Password) -> str:
    return password.name or "a URL"


def secret_hint(password: Password) -> str:
    """Return how to replace a password with a secret."""
    store = "run chronosctl config secret set NAME"
    if _VARIABLE.fullmatch(password.name):
        return f'{store}, and move it to env: {{{password.name}: "${{secret:NAME}}"}}'
    return f'{store}, add env: {{PASSWORD: "${{secret:NAME}}"}}, and write "$PASSWORD" in its place'
