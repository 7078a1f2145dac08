"""Translates questions about run history into SQL that the user can review and run."""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import datetime
from typing import Final
from zoneinfo import ZoneInfo

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import read_object
from app.api.deps import services_of
from app.api.envelope import errors, json_body
from app.api.problems import Reply, answer, invalid
from app.api.routing import ApiRouter
from app.features.assistant.model import ModelResponseError, ask_model
from app.features.assistant.model_checks.queries import sql_disagreement
from app.features.assistant.prompts import SQL_SCHEMA, SQL_TASK, question_from_response, tables_text
from app.features.assistant.questions.catalog import Catalog, UnknownName
from app.features.assistant.questions.parts import UnclearQuestion, UnsupportedWords
from app.features.assistant.questions.plan import QueryPlan
from app.features.assistant.questions.planner import plan_question
from app.features.assistant.questions.reading import describe
from app.features.assistant.schemas import Question, Statement
from app.features.assistant.settings import AssistantSettings
from app.features.sql.saved_queries import Query, all_queries, stored_queries
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.core.errors import ChronosError, InvalidDocument
from engine.history.storage.views import published_schema
from engine.model.validation.document_model import (
    read_document,
)
from engine.timing.zones import find_zone

router = ApiRouter(prefix="/api/v1/assistant", needs="execution:read", tags=["assistant"])

_STOP_WORDS: Final = frozenset(
    {
        *("a", "all", "are", "by", "how", "is", "list", "me", "of", "show", "that", "the"),
        *("what", "which", "were", "with"),
    }
)
NAMES_MAX: Final = 10_000
_NAMES_IN_HISTORY: Final = """
    WITH seen AS MATERIALIZED (
        SELECT namespace, job_name, node_id, count(*) AS runs,
            if(status = 'success', '', left(concat_ws(' ', cause_line, error, reason), 600))
                AS message
        FROM executions GROUP BY ALL
    )
    SELECT DISTINCT 'job', namespace, job_name FROM seen WHERE contains($question, lower(job_name))
    UNION ALL SELECT 'job', namespace, min(job_name) FROM seen
    WHERE contains($question, lower(namespace) || ' ') GROUP BY namespace
    UNION ALL SELECT DISTINCT 'job', namespace, job_name FROM job_versions
    WHERE contains($question, lower(job_name))
    UNION ALL SELECT DISTINCT 'node', '', node_id FROM seen WHERE node_id <> ''
    UNION ALL (
        SELECT 'error', '', message FROM seen GROUP BY ALL ORDER BY sum(runs) DESC LIMIT 2000
    )
"""
"""Finds the deleted and imported jobs, the nodes and the errors that a question may name.

It reads the runs only once. One job is enough to make its namespace known.
"""


@router.post("/query", responses=errors(400), openapi_extra=json_body(Question))
async def ask_history(request: Request) -> Reply[Statement]:
    """Translate a question about run history into SQL. Run it with `POST /api/v1/sql`."""
    services, asked = services_of(request), read_document(Question, await read_object(request))
    question = asked.input
    if not question.strip():
        raise invalid("input", "is missing", "such as: which jobs failed last night?")
    zone = ZoneInfo(find_zone(asked.timezone).name)
    now = datetime.fromtimestamp(services.clock.now_us() / 1e6, zone)
    if saved := _saved_query_titled(question, stored_queries(services.view)):
        return answer(_saved_response(saved))
    try:
        plan = await run_in_threadpool(_plan, services, question, now)
    except UnclearQuestion as unclear:
        queries = await run_in_threadpool(all_queries, services.view)  # the first call reads files
        if saved := _saved_query_titled(question, queries):
            return answer(_saved_response(saved))
        response = _query_response("grammar", message=str(unclear), choices=unclear.choices)
        if isinstance(unclear, UnsupportedWords) and services.config.section(AssistantSettings).url:
            response = await _sql_from_model(services, question, response)
        return answer(response)
    sql = f"-- {' '.join(question.split())}\n{plan.sql()}"
    return answer(_query_response("grammar", sql, reading=describe(plan)))


def _plan(services: Services, question: str, now: datetime) -> QueryPlan:
    """Plan a question. Names that no current job has are looked up in the history."""
    jobs = [(job.namespace, job.name) for job in services.view.jobs()]
    try:
        return plan_question(question, now, Catalog(jobs))
    except (UnknownName, UnsupportedWords) as unclear:
        parameters = {"question": f"{question.lower()} "}
        try:
            names = services.sandbox.query(_NAMES_IN_HISTORY, NAMES_MAX, parameters=parameters)
        except ChronosError as error:
            message = f"{unclear} (the history could not be searched for it: {error})"
            raise type(unclear)(message, unclear.choices) from error
    rows = names.rows or []
    past_jobs = [(namespace, name) for kind, namespace, name in rows if kind == "job"]
    nodes, texts = ([row[2] for row in rows if row[0] == kind] for kind in ("node", "error"))
    return plan_question(question, now, Catalog(jobs, nodes, texts, past_jobs))


def _query_response(
    provider: str,
    sql: str = "",
    *,
    reading: str = "",
    query: str = "",
    message: str = "",
    choices: Iterable[str] = (),
) -> Statement:
    return {
        "provider": provider,
        "sql": sql,
        "reading": reading,
        "query": query,
        "message": message,
        "choices": [*choices],
    }


def _saved_response(saved: Query) -> Statement:
    reading = f'The saved query "{saved.title}". {saved.spec.description}'.strip()
    return _query_response("saved", saved.spec.sql, reading=reading, query=saved.resource.name)


def _saved_query_titled(question: str, queries: Iterable[Query]) -> Query | None:
    """Return the saved query whose title has the same significant words as a question."""
    stems = _stems(question)
    return next((query for query in queries if stems and _stems(query.title) == stems), None)


def _stems(text: str) -> set[str]:
    words = set(re.findall(r"\w+", text.lower())) - _STOP_WORDS
    return {word.removesuffix("s") for word in words}


async def _sql_from_model(services: Services, question: str, fallback: Statement) -> Statement:
    """Ask a language model for SQL, and return it only if it passes the sandbox and the checks.

    Otherwise, return the grammar's response or the reason for the rejection.
    """
    settings, sandbox = services.config.section(AssistantSettings), services.sandbox
    tables = published_schema()
    route, now = services.egress.route(), services.clock.now_us()
    prompt = {"question": question, "now": rfc3339(now)}
    try:
        written = await ask_model(
            settings, route, SQL_TASK + tables_text(tables), prompt, SQL_SCHEMA
        )
    except ModelResponseError as error:
        return fallback | {"message": f"{fallback['message']} ({settings.model}: {error})"}
    if asked_back := question_from_response(written):
        message = f"{fallback['message']} ({settings.model} asks: {asked_back})"
        return _query_response(settings.model, message=message)
    sql = written.get("sql")
    if not isinstance(sql, str) or not sql.strip():
        return fallback
    try:
        await run_in_threadpool(sandbox.query, sql, 1, explain="plan")
    except InvalidDocument as error:
        reason = error.problems[0].reason
    else:
        jobs = [job.name for job in services.view.jobs()]
        reason = sql_disagreement(question, sql, [table["name"] for table in tables], jobs)
    if reason:
        message = f"{settings.model} wrote SQL that was rejected: {reason}"
        return _query_response("grammar", message=message)
    label = " ".join(f"-- Unverified: written by the language model {settings.model}".split())
    return _query_response(settings.model, f"{label}\n{sql}")
