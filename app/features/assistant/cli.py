"""The natural-language commands `chronosctl ask`, `troubleshoot` and `suggest`."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Annotated, Final

import typer

from app.cli.documents import job_ref
from app.cli.home import home_namespace
from app.cli.options import JobArgument
from app.cli.output import Output, OutputOption, rows, show, write
from app.cli.plans import confirm_and_apply
from app.cli.session import REFUSED, WRONG_USAGE, connected, print_notice, refuse
from app.cli.times import local_time, with_local_times
from app.client.api import ApiClient
from app.features.sql.calls import MODEL_TIMEOUT_S, translate_question
from app.features.sql.cli import show_sql_result
from app.sdk.chronos_client.course import data_of
from engine.core.english import counted
from engine.core.failure_text import failure_text

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

SLOTS: Final = ("schedule", "description", "use_case", "starts")
Yes = Annotated[
    bool, typer.Option("--yes", help="Apply the change without asking for confirmation.")
]
Zone = Annotated[
    str | None, typer.Option(help="Time zone to use if the sentence does not specify one.")
]


def ask(
    context: typer.Context,
    sentence: Annotated[
        list[str],
        typer.Argument(
            help=(
                "A job description or a question, such as: call https://example.com/run "
                "every weekday at 9am; or: which jobs failed last night?"
            )
        ),
    ],
    timezone: Zone = None,
    namespace: Annotated[
        str | None,
        typer.Option(
            "--namespace",
            "-n",
            help="Namespace of the job, if the sentence does not specify one.",
        ),
    ] = None,
    limit: Annotated[
        int, typer.Option(min=1, help="Maximum number of rows in the answer to a question.")
    ] = 1000,
    yes: Yes = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create a job from a sentence, or answer a question about past runs.

    A job is only saved after you confirm it. With `-o json`, the plan is printed and nothing is
    saved.
    """
    text = " ".join(sentence)
    with connected(context) as client:
        zone = timezone or client.auth.whoami()["timezone"]
        parsed = _parse_sentence(
            client,
            {
                "input": text,
                "timezone": zone,
                "namespace": namespace or home_namespace() or "default",
            },
        )
        if parsed["about"] == "past":
            if namespace:
                remedy = f'write "in namespace {namespace}" instead'
                refuse(f"-n cannot limit a question; {remedy}", WRONG_USAGE)
            _answer_question(client, text, zone, limit, output)
        elif parsed["about"] == "failure":
            _explain_failure(client, text, namespace or "", output)
        elif output is not Output.TABLE:
            show(parsed, output, ())
        else:
            _refuse_unclear(parsed["message"], parsed["choices"], parsed["missing"])
            if parsed["provider"] != "grammar":
                write(f"# interpreted by {parsed['provider']}: review it carefully")
            for note in parsed.get("notes", ()):
                write(f"# {note}")
            assert parsed["plan"] is not None  # a clear and complete sentence has a plan
            confirm_and_apply(client, parsed["plan"], yes=yes)


def _explain_failure(client: ApiClient, question: str, namespace: str, output: Output) -> None:
    """Print fixes for the job or the error that a question names, or exit if it names neither."""
    diagnosis = client.assistant.suggest_fix({"problem": question, "namespace": namespace})
    if not diagnosis["job"]:
        similar = " or ".join(diagnosis.get("similar_jobs", ()))
        hint = f"did you mean {similar}?" if similar else "name one as namespace/name"
        print_notice(f"the question identifies no job; {hint}")
        if not diagnosis["suggestions"]:
            raise typer.Exit(REFUSED)
    _show_fixes(diagnosis, output)


def _parse_sentence(client: ApiClient, sentence: types.Sentence) -> types.Parsed:
    path = "/api/v1/assistant/parse"
    parsed: types.Parsed = data_of(
        client.send("POST", path, document=sentence, timeout=MODEL_TIMEOUT_S)
    )
    return parsed


def _refuse_unclear(message: str, choices: Sequence[str], missing: Sequence[str] = ()) -> None:
    """If a sentence is ambiguous or incomplete, print what to add and exit."""
    if not (message or missing):
        return
    typer.echo(message or f"also specify the job's {' and '.join(missing)}", err=True)
    for choice in choices:
        typer.echo(f'add "{choice}"', err=True)
    raise typer.Exit(REFUSED)


def _answer_question(
    client: ApiClient, question: str, timezone: str, limit: int, output: Output
) -> None:
    """Translate a question into SQL, then print the SQL and its result."""
    statement = translate_question(client, question, timezone)
    _refuse_unclear(statement["message"], ())  # the message names the choices
    typer.echo(statement["sql"], err=True)
    if reading := statement["reading"]:
        typer.echo(f"Read as: {reading}", err=True)
    elif statement["provider"] not in ("grammar", "saved"):
        typer.echo(f"Written by {statement['provider']}: review it carefully", err=True)
    if statement["query"]:
        show_sql_result(client.queries.run(statement["query"], {"limit": limit}), output)
    else:
        show_sql_result(client.sql.run({"sql": statement["sql"], "limit": limit}), output)


def troubleshoot(
    context: typer.Context,
    job: JobArgument,
    fix: Annotated[
        int,
        typer.Option(
            min=0, help="Preview the suggested fix with this number, and apply it if you confirm."
        ),
    ] = 0,
    yes: Yes = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Explain why a job is failing and suggest fixes, based on its run history."""
    with connected(context) as client:
        diagnosis = client.assistant.troubleshoot({"job_id": job_ref(job)})
        if not fix:
            _show_fixes(diagnosis, output)
            return
        chosen = diagnosis["suggestions"][fix - 1 : fix]
        if not chosen:
            refuse(f"there are only {len(diagnosis['suggestions'])} suggested fixes")
        if version := chosen[0]["rollback_to"]:
            refuse(
                f"review this fix, then run: chronosctl job rollback {diagnosis['job']} {version}"
            )
        if not chosen[0]["change"]:
            refuse(f"this fix must be applied manually: {chosen[0]['description']}")
        change: types.JobPlanRequest = {
            "document": chosen[0]["change"],
            "job": diagnosis["job_id"] or "",
        }
        confirm_and_apply(client, client.assistant.plan_job(change), yes=yes)


def _show_fixes(diagnosis: types.Repairs, output: Output) -> None:
    show(diagnosis, output, _fix_lines(diagnosis))


def _fix_lines(diagnosis: types.Repairs) -> Iterator[str]:
    if diagnosis["job"]:
        yield f"{diagnosis['job']}: {diagnosis['failures']} failures in {diagnosis['days']} days"
    yield from _error_lines(diagnosis)
    if since := diagnosis.get("succeeded_since"):
        runs = counted(since["count"], "run has", "runs have")
        latest = local_time(since["ended_at"])
        yield f"{runs} succeeded since the latest failure, most recently at {latest}"
    if shift := diagnosis.get("level_shift"):
        yield f"its {shift}"
    if not diagnosis["suggestions"]:
        why = ": no troubleshooting rule matches" if diagnosis["failures"] else ""
        yield f"no fixes to suggest{why}"
    for number, suggestion in enumerate(diagnosis["suggestions"], 1):
        yield f"{number}. {suggestion['title']}: {with_local_times(suggestion['description'])}"
        if suggestion["change"]:
            yield f"   chronosctl job troubleshoot {diagnosis['job']} --fix {number}"
        if suggestion["rollback_to"]:
            yield f"   chronosctl job rollback {diagnosis['job']} {suggestion['rollback_to']}"


def _error_lines(diagnosis: types.Repairs) -> Iterator[str]:
    groups = diagnosis["errors"]
    for group in groups:
        note = "" if group["has_rule"] else "; no rule matches this error"
        text = _error_text(failure_text(group), group["status_code"])
        yield f"  {group['count']} x {text} (latest run {group['execution_id']}{note})"
    if others := diagnosis["failures"] - sum(group["count"] for group in groups):
        yield f"  {others} more with other errors"


def _error_text(error: str, status_code: int) -> str:
    """Return an error on one line, without control characters that a terminal would obey."""
    text = " ".join("".join(char if char.isprintable() else " " for char in error).split())
    return text or (f"status {status_code}" if status_code else "no error was recorded")


def suggest(
    context: typer.Context,
    description: Annotated[
        list[str],
        typer.Argument(help="What the job does, such as: nightly backup of the orders."),
    ],
    timezone: Zone = None,
    output: OutputOption = Output.TABLE,
) -> None:
    """Suggest a schedule for a job, based on its type of work and on quiet times."""
    with connected(context) as client:
        zone = timezone or client.auth.whoami()["timezone"]
        result = client.assistant.suggest_schedule(
            {"description": " ".join(description), "timezone": zone}
        )
    show(result, output, rows(result["suggestions"], SLOTS))
