"""Every command and route that takes a job accepts its name, full name or ID, and nothing else."""

import json
import re
import shlex

import httpx
import pytest
import typer
from typer.main import get_command

from app.api.main import describe_app
from app.cli.main import app
from engine.model.runs.execution import AttemptOutcome
from tests.kit.routes.cases import CASES, Case
from tests.kit.routes.data import Data
from tests.kit.routes.requests import JOB

JOB_ID = re.compile(r"job_[0-9a-f]{20}")
VARYING = re.compile(
    r"\d{4}-\d\d-\d\d[T ][\d:.]+Z?|\"filters\": {.*?}|\"upto\": \d+|raft_index <= \d+"
)
"""Times, and a report's log index and its filters, which are shown as they were given."""
FORMS = {
    "ID": lambda job: job.id,
    "full name": lambda job: f"{job.namespace}/{job.name}",
    "name": lambda job: job.name,
}
MISSPELLED = "nmae-0"
BODIES = {
    "start_redrive": Case("redrives?dry_run=true", {"job": "$job"}),
    "plan_job": Case("assistant/plan", {"job": "$job", "document": {"description": "new"}}),
}
"""Requests with an optional job in their body, which the route's usual case leaves out."""
JOB_PARAMETERS = {"job", "job_id", "resource"}
COMMAND_ARGUMENTS = {
    "access audit erase": "ann --job $job --dry-run",
    "access audit export": "--on $job",
    "access audit redact": "--job $job --dry-run",
    "config secret move": "$job --dry-run",
    "delete": "job $new_job",
    "event studio job": "$resource:bin $job",
    "get": "job $job",
    "history": "job $job",
    "insight recommend balance": "--apply --job $job",
    "job backfill start": "$new_enabled_job --from 2026-01-01 --dry-run",
    "job bulk change": "$new_job --set description=new",
    "job bulk do": "enable $new_job",
    "job bulk replace": "$new_job --find a --with b",
    "job canary start": "$new_job timeout=9s",
    "job comment add": "$job hello",
    "job comment remove": "$job $new_comment",
    "job delete": "$new_job",
    "job explain": "@hourly --for $job",
    "job pause": "$new_job --for 1h",
    "job rollback": "$new_edited_job 1",
    "job run": "$new_job",
    "job set": "$new_job description=new",
    "rollback": "job $new_edited_job 1",
    "run dead-letter redrive": "--job $job --dry-run",
    "report generate": "weekly --job $job",
    "workflow approve": "$workflow exe_none sign",
    "workflow cancel": "$workflow exe_none",
    "workflow mark-done": "$workflow exe_none sign --note done",
    "workflow reject": "$workflow exe_none sign",
    "workflow resume": "$workflow exe_none",
    "workflow run": "$new_workflow",
    "workflow skip": "$workflow exe_none sign --note no",
    "workflow status": "$workflow exe_none",
}
"""The arguments of the commands that need more than the job, or that change it."""
STANDARD_INPUT = {"access audit redact": "a leaked text"}
NOT_LOOKED_UP = {
    # These name a job that need not exist yet.
    *("event studio convert", "import history", "job exec", "job heartbeat"),
    *("create_trigger", "update_trigger", "turn_capture"),
    # These take patterns, sentences or stored keys.
    *("access hold set", "config plugin add", "config plugin set", "run timeline", "ask"),
    *("access owner transfer", "create_discussion", "update_discussion"),
    # These take a deleted job.
    *("restore_job", "job restore"),
    # This one opens an editor on what `get` returns.
    "edit",
}
SKIPS_UNKNOWN_JOBS = {
    *("apply_balance", "insight recommend balance"),
    *("act_on_many", "job bulk change", "job bulk do", "job bulk replace"),
}
"""These act on the other jobs and succeed, and list those that they skipped."""


@pytest.fixture
async def data(served, tmp_path):
    """Test data with a job that has failed, beside a job that all filters must leave out."""
    async with httpx.AsyncClient(base_url=served.url, timeout=120) as client:
        data = Data(served.api_node, client, tmp_path, "http://127.0.0.1:9")
        data.client = client
        await data.fill(["$run", "$incident", "$new_failed_run", "$workflow"])
        data.wait_for_history()
        served.api_node.export()
        yield data


async def spelled(data, value, form):
    """Fill the placeholders of a value, and name its jobs in a form."""
    text = json.dumps(await data.fill(value))
    data.wait_for_history()
    return json.loads(JOB_ID.sub(lambda match: form(data.api_node.store.view.job(match[0])), text))


async def mismatches(name, send, *, is_repeatable):
    """Describe how the results for a job's names differ from the one for its ID."""
    results = {label: await send(form) for label, form in FORMS.items()}
    expected_status, expected_text = results.pop("ID")
    # A result may change with the time, so the ID's result after the names counts too.
    expected_texts = {expected_text, (await send(FORMS["ID"]))[1]} if is_repeatable else None
    problems = [
        f"{name} with a {label}: {status} {text[:300]}, not {expected_status} {expected_text[:300]}"
        for label, (status, text) in results.items()
        if status != expected_status or (expected_texts and text not in expected_texts)
    ]
    if expected_status == 2 or re.search("no (such )?job", expected_text):
        problems.append(f"{name} with an ID: {expected_text}")
    status, text = await send(lambda job: MISSPELLED)
    is_reported = MISSPELLED in text and re.search("no (such )?job", text)
    if not is_reported or (status not in (1, 404) and name not in SKIPS_UNKNOWN_JOBS):
        problems.append(f"{name} with a misspelled name: {status} {text[:300]}")
    return problems


def route_cases():
    """Yield each route with the requests to it that name a job."""
    for route in describe_app().routes:
        if route.name in NOT_LOOKED_UP or not hasattr(route, "parameters"):
            continue
        case = CASES.get(route.name) or Case(route.path_format.removeprefix("/api/v1/"))
        parameters = route.parameters & JOB_PARAMETERS
        separator = "&" if "?" in case.url else "?"
        for parameter in parameters:
            if f"{parameter}=" not in case.url:
                yield route, Case(f"{case.url}{separator}{parameter}=$job")
        takes_job = route.path_format.startswith(("/api/v1/jobs/{", "/api/v1/workflows/{"))
        if takes_job or re.search(r"\$(new_)?job\b", repr(case)):
            yield route, case
        if route.name in BODIES:
            yield route, BODIES[route.name]


@pytest.mark.slow
async def test_every_route_resolves_a_job_alike(data):
    cases, problems = list(route_cases()), []
    assert len(cases) > 50
    for route, case in cases:
        (method,) = route.methods - {"HEAD"}

        async def send(form, case=case, method=method):
            url, body = await spelled(data, [case.url, case.body], form)
            response = await data.client.request(method, f"/api/v1/{url}", json=body)
            is_envelope = response.is_success and response.text.startswith('{"success"')
            text = json.dumps(response.json()["data"]) if is_envelope else response.text
            return response.status_code, VARYING.sub("...", text)

        is_repeatable = method == "GET" and "$new_" not in case.url
        problems += await mismatches(route.name, send, is_repeatable=is_repeatable)
    assert not problems, "\n".join(problems)


def is_job_parameter(parameter):
    description = (
        r"^(The|A) (job|workflow)s?\b(?! version)|\bthis job\b|or a job as|to pause: a job"
    )
    return parameter.name in ("job", "jobs") or bool(re.search(description, parameter.help or ""))


def job_commands(command, path=()):
    """Yield the name of each command that takes a job, with arguments that give it one."""
    if hasattr(command, "list_commands"):
        context = typer.Context(command)
        for word in command.list_commands(context):
            yield from job_commands(command.get_command(context, word), (*path, word))
        return
    name = " ".join(path)
    parameter = next(filter(is_job_parameter, command.params), None)
    if parameter and name not in NOT_LOOKED_UP:
        option = parameter.opts[0] if parameter.param_type_name == "option" else ""
        job = "$workflow" if path[0] == "workflow" else "$job"
        yield name, COMMAND_ARGUMENTS.get(name, f"{option} {job}")


@pytest.mark.slow
async def test_every_command_resolves_a_job_alike(data, run):
    commands, problems = dict(job_commands(get_command(app))), []
    assert len(commands) > 50
    for name, arguments in commands.items():

        async def send(form, name=name, arguments=arguments):
            line = await spelled(data, f"{name} {arguments}", form)
            result = run(*shlex.split(line), stdin=STANDARD_INPUT.get(name))
            return result.exit_code, VARYING.sub("...", result.output)

        problems += await mismatches(name, send, is_repeatable=name.endswith(" list"))
    assert not problems, "\n".join(problems)


@pytest.mark.slow
async def test_every_command_takes_the_namespace_of_a_name_from_its_option(data, run):
    problems = []
    for name, arguments in job_commands(get_command(app)):
        line = await spelled(data, f"{name} {arguments} -n shop", FORMS["name"])
        result = run(*shlex.split(line), stdin=STANDARD_INPUT.get(name))
        is_refused = result.exit_code == 1 or name in SKIPS_UNKNOWN_JOBS
        if not is_refused or "shop/name-" not in result.output:
            problems.append(f"{line}: {result.exit_code} {result.output[:300]}")
    assert not problems, "\n".join(problems)


async def failed_job(data, **fields):
    job = await data.create("jobs", JOB | fields)
    failure = await data.create(f"jobs/{job}/trigger")
    data.api_node.begin(failure)
    data.api_node.finish(failure, AttemptOutcome.FAILED)
    return job, failure


async def test_a_name_finds_the_runs_of_a_job_that_was_renamed_or_deleted(data, run):
    job, failure = await failed_job(data, name="backup")
    assert failure in run("run", "list", "--job", "backup").output
    await data.call(f"jobs/{job}", {"name": "dump"}, "PATCH")
    assert failure in run("run", "list", "--job", "backup").output
    assert run("job", "delete", "dump").exit_code == 0
    assert failure in run("run", "list", "--job", "dump").output
    assert "delete_job" in run("access", "audit", "list", "--on", "dump").output
    await data.create("jobs", JOB | {"name": "dump"})
    assert failure not in run("run", "list", "--job", "dump").output


@pytest.mark.parametrize("command", ["run list --job backup", "job pause shop/bakcup"])
async def test_an_unknown_name_suggests_the_job_that_it_may_mean(data, run, command):
    await failed_job(data, name="backup", namespace="shop")
    result = run(*command.split())
    assert result.exit_code == 1
    assert "did you mean shop/backup?" in result.output


async def test_a_job_whose_name_begins_with_all_can_be_paused(data, run):
    await data.create("jobs", JOB | {"name": "allocate"})
    assert "default/allocate" in run("job", "pause", "allocate").output


async def test_a_question_finds_its_job_in_any_namespace_or_says_that_there_is_none(data, run):
    await failed_job(data, name="backup", namespace="shop")
    data.wait_for_history()
    assert "shop/backup: 1 failures" in run("ask", "why does backup fail?").output
    misspelled = run("ask", "why does bakcup fail?")
    assert misspelled.exit_code == 1
    assert "did you mean shop/backup?" in misspelled.output
    await failed_job(data, name="backup", namespace="web")
    assert "shop/backup or web/backup?" in run("ask", "why does backup fail?").output


@pytest.mark.parametrize(
    ("question", "job"),
    [
        ("why did backup fail", "default/backup"),
        ("-n shop why did backup fail", "shop/backup"),
        ("why did backup in shop fail", "shop/backup"),
        ("why did invoices fail after the backup", "shop/invoices"),
        ("why did the invoices backup fail", "default/backup"),
        ("why did the invoices run of shop/backup fail", "shop/backup"),
    ],
)
async def test_a_question_chooses_among_the_jobs_that_it_mentions(data, run, question, job):
    for namespace, name in (("default", "backup"), ("shop", "backup"), ("shop", "invoices")):
        await data.create("jobs", JOB | {"namespace": namespace, "name": name})
    assert run("ask", *question.split()).output.startswith(f"{job}: ")


@pytest.mark.parametrize("command", [(), ("job", "apply")])
def test_help_shows_no_value_for_a_flag(run, command):
    text = run(*command, "--help").output
    assert "<str>" in text
    assert "<bool>" not in text
