"""Tests that imported Rundeck jobs do what the originals do, or say that they do not."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from app.features.imports.importers.report import ImportItem
from engine.core.errors import InvalidDocument
from tests.features.imports.dry_runs import DATA, document_of, plan, run_command
from tests.kit.api_node import scratch_api_node

TOKEN = {"name": "token", "secure": True, "valueExposed": True, "storagePath": "keys/api/token"}
DAYS = {"name": "days", "value": "30"}


def job(*steps: Any, **fields: Any) -> dict[str, Any]:
    schedule = {"crontab": "0 0 3 ? * * *"}
    return {"name": "tidy", "schedule": schedule, "sequence": {"commands": steps}, **fields}


def convert(*steps: Any, **fields: Any) -> ImportItem:
    return plan("rundeck", [job(*steps, **fields)])[0]


@pytest.mark.parametrize(
    ("step", "options", "reason"),
    [
        ({"exec": "ls /srv/${option.a}"}, [{"name": "a", "required": True}], "required option a"),
        ({"exec": "ls /srv/${node.name}"}, [], "node.name"),
        ({"script": "ls /srv/@globals.site@"}, [], "globals.site"),
        ({"script": "ls /srv/$RD_JOB_EXECID"}, [], "RD_JOB_EXECID"),
        ({"script": "login @option.token@"}, [TOKEN], "secure option token"),
        ({"exec": "date"}, [{"name": "a", "value": "${DATE:yyyy}"}], "refers to a variable"),
        ({"jobref": {"name": "other", "args": "-days 7"}}, [], "passes options"),
        ({"exec": "${option.a} " * 99}, [{"name": "a", "value": "x" * 9_000}], "characters"),
    ],
)
def test_a_job_is_refused_if_a_value_would_be_missing(step: Any, options: Any, reason: str) -> None:
    item = convert(step, options=options)
    assert item.outcome == "refused"
    assert reason in item.source_job.reason
    assert item.source_job.hint


@pytest.mark.parametrize(
    ("step", "result"),
    [
        ({"script": '#!/bin/bash\necho "[$RD_OPTION_DAYS]" @option.days@'}, (0, "[30] 30\n")),
        ({"exec": "echo ${job.name} $RD_JOB_NAME"}, (0, "tidy tidy\n")),
        ({"exec": "printf [%s] ${option.text} '-${option.days}'"}, (0, "[a; b'c][-30]")),
        ({"exec": "printf [%s] ${unquotedoption.words}"}, (0, "[a][b]")),
        ({"script": "print('python')", "scriptInterpreter": "python3"}, (0, "python\n")),
        (
            {"script": "echo $2 END_OF_SCRIPT", "args": "-d ${option.days}"},
            (0, "30 END_OF_SCRIPT\n"),
        ),
        ({"script": "echo a", "scriptInterpreter": "cat ${scriptfile} -"}, (0, "echo a\n")),
        (
            {
                "script": "echo $2",
                "args": "a b",
                "scriptInterpreter": "sh -c",
                "interpreterArgsQuoted": True,
            },
            (0, "b\n"),
        ),
        ({"exec": "exit 3", "errorhandler": {"script": "echo handled"}}, (3, "handled\n")),
        (
            {"exec": "false", "errorhandler": {"exec": "echo handled", "keepgoingOnSuccess": True}},
            (0, "handled\n"),
        ),
        ({"exec": "true", "errorhandler": {"exec": "echo handled"}}, (0, "")),
    ],
)
def test_a_step_does_what_it_does_in_rundeck(step: Any, result: tuple[int, str]) -> None:
    options = [DAYS, {"name": "text", "value": "a; b'c"}, {"name": "words", "value": "a b"}]
    item = convert(step, options=options)
    assert item.outcome == "equal"
    assert run_command(item) == result


async def test_an_option_from_key_storage_becomes_a_secret(tmp_path: Path) -> None:
    export = [job({"exec": "echo token=${option.token}"}, options=[TOKEN])]
    assert run_command(plan("rundeck", export)[0], RD_OPTION_TOKEN="a  b") == (0, "token=a  b\n")
    async with scratch_api_node(tmp_path) as (_, client):
        response = await client.post("/api/v1/imports/rundeck?here=true", json=export)
        (item,) = response.json()["data"]["items"]
        assert item["outcome"] == "refused"
        assert "keys.api.token" in item["reason"]
        await client.post("/api/v1/secrets", json={"name": "keys.api.token", "value": "s3cret"})
        response = await client.post("/api/v1/imports/rundeck?here=true", json=export)
        assert response.json()["data"]["created"] == 1


@pytest.mark.parametrize(
    ("fields", "difference"),
    [
        ({"notification": {"onfailure": {"email": {"recipients": "a"}}}}, "onfailure"),
        ({"retry": {"retry": "2", "delay": "1m"}}, "between 30s and 60s"),
        ({"multipleExecutions": True, "maxMultipleExecutions": "2"}, "maxMultipleExecutions"),
        ({"schedule": None, "options": [DAYS]}, "other values for days"),
    ],
)
def test_settings_without_an_equivalent_are_reported(fields: Any, difference: str) -> None:
    (reported,) = convert({"exec": "date"}, **fields).differs
    assert difference in reported


@pytest.mark.parametrize(("timeout", "seconds"), [("120", "120s"), ("1h 30m", "5400s")])
def test_timeouts_use_rundecks_syntax(timeout: str, seconds: str) -> None:
    assert document_of(convert({"exec": "date"}, timeout=timeout))["timeout"] == seconds


def test_the_xml_export_gives_the_same_job_as_the_yaml_export() -> None:
    restart, monthly = plan("rundeck", (DATA / "rundeck.xml").read_text())
    assert restart.document == plan("rundeck", (DATA / "rundeck.yaml").read_text())[0].document
    assert (restart.outcome, monthly.outcome) == ("equal", "equal")
    assert document_of(monthly)["schedule"] == "0 00 06 15 * ? *"
    assert run_command(monthly) == (0, "True\nhandled\n")


def test_unknown_xml_is_reported_wherever_it_is() -> None:
    text = (DATA / "rundeck.xml").read_text()
    for tag in ("job", "context", "options", "schedule", "sequence", "command", "errorhandler"):
        changed = text.replace(f"</{tag}>", f"<novel>1</novel></{tag}>")
        assert any(item.differs for item in plan("rundeck", changed)), tag
    for tag in ("option", "month", "time", "weekday", "year", "scriptinterpreter"):
        changed = text.replace(f"<{tag} ", f"<{tag} novel='1' ")
        assert any(item.differs for item in plan("rundeck", changed)), tag


@pytest.mark.parametrize(
    ("text", "reason"),
    [
        ('<!DOCTYPE joblist [<!ENTITY a "b">]><joblist>&a;</joblist>', "DOCTYPE"),
        ("<joblist>&a;</joblist>", "undefined entity"),
        ("<joblist>" + "<a>" * 5_000, "nested more than"),
        ("<joblist>\n<job>", "line 2: is not valid XML"),
    ],
    ids=["doctype", "entity", "deep", "truncated"],
)
def test_unsafe_or_malformed_xml_is_rejected(text: str, reason: str) -> None:
    with pytest.raises(InvalidDocument, match=reason):
        plan("rundeck", text)


def test_a_reference_to_a_job_whose_execution_is_disabled_is_reported() -> None:
    caller = job({"jobref": {"name": "other"}})
    for switch, outcome in (("executionEnabled", "differs"), ("scheduleEnabled", "equal")):
        other = job({"exec": "date"}, name="other", **{switch: False})
        item = plan("rundeck", [caller, other])[0]
        assert (item.outcome, item.source_job.notes) == (outcome, ())
    assert "even if its execution is disabled" in plan("rundeck", [caller])[0].source_job.notes[0]


def test_a_job_without_an_enabled_step_is_refused_for_that_reason() -> None:
    assert "are disabled" in convert({"exec": "date", "enabled": False}).source_job.reason
    assert "has no steps" in convert().source_job.reason


def test_an_unknown_attribute_of_a_text_element_is_named() -> None:
    steps = "<sequence><command><exec baz='3'>echo hi</exec></command></sequence>"
    export = f"<joblist><job><name foo='1'>tidy</name>{steps}</job></joblist>"
    (item,) = plan("rundeck", export)
    assert item.differs[0].endswith("name.foo, sequence.commands[0].exec.baz")
    assert (item.source_job.name, run_command(item)) == ("tidy", (0, "hi\n"))
    assert "exec.baz" in plan("rundeck", export.replace("echo hi", ""))[0].source_job.reason


@pytest.mark.parametrize(("mode", "outcome"), [("LOCAL", "equal"), ("TAGS", "differs")])
def test_only_a_remote_runner_is_reported(mode: str, outcome: str) -> None:
    selector = {"runnerFilterMode": mode, "runnerFilterType": "LOCAL_RUNNER"}
    assert convert({"exec": "date"}, runnerSelector=selector).outcome == outcome
