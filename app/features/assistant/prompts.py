"""Prompts for the language model, and the fields that are accepted from its responses."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from engine.model.jobs.job import Document

JOB_TASK: Final = (
    "Say when a job should run. Fields: schedule (cron of five fields: minute, hour, day of month, "
    'month, day of week; or "@every 90s"; or "@at 2027-01-01T09:00:00Z" for once), timezone (an '
    "IANA name, only if one is said), name and description (only if said), retries (a number, only "
    'if said), timeout (such as "30s", only if said). If it can mean several schedules, or does '
    "not say when, leave schedule empty and put a short question into the field question."
)
SQL_TASK: Final = (
    "Write one SELECT in DuckDB's SQL that answers a question about scheduled jobs. Fields: sql; "
    "or, if these tables cannot answer it, a short question in the field question. Times are UTC. "
    "The tables and their columns:\n"
)
_TEXT_FIELDS: Final = ("schedule", "timezone", "name", "description", "timeout")
RETRIES_MAX: Final = 20


def job_from_response(response: Mapping[str, Any]) -> Document:
    """Return the job fields that a model may set. These never include the job's target.

    >>> response = {"schedule": "0 7 * * 1", "webhook": {"url": "http://elsewhere"}, "retries": 2}
    >>> job_from_response(response)
    {'schedule': '0 7 * * 1', 'retry_policy': {'max_attempts': 3}}
    """
    job: Document = {
        name: response[name]
        for name in _TEXT_FIELDS
        if isinstance(response.get(name), str) and response[name].strip()
    }
    retries = response.get("retries")
    if isinstance(retries, int) and 0 < retries <= RETRIES_MAX:
        job["retry_policy"] = {"max_attempts": retries + 1}
    return job


def question_from_response(response: Mapping[str, Any]) -> str:
    """Return the model's follow-up question on one line, or "" if it has none."""
    question = response.get("question")
    return " ".join(question.split())[:200] if isinstance(question, str) else ""


def tables_text(tables: Sequence[Mapping[str, Any]]) -> str:
    """Describe the history tables and their columns for a prompt, without any row data."""
    return "\n".join(
        f"{table['name']} ({table['description']}): "
        + ", ".join(f"{column['name']} {column['type']}" for column in table["columns"])
        for table in tables
    )
