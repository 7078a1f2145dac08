"""Checks that every alarm and common error leads to a section of the manual."""

from __future__ import annotations

import re

from typer.testing import CliRunner

from app import manual_links
from app.api.problems import STATUS
from app.cli.main import app
from app.features.search.manual import pages, section_text
from app.manual_links import ERRORS, error_topic
from engine.core.alarms import Alarm, AlarmCode
from engine.core.extras import explain


def test_every_alarm_code_has_a_row_in_troubleshooting() -> None:
    page = pages()["operations/troubleshooting"].read_text(encoding="utf-8")
    assert [code for code in AlarmCode if f"| `{code}` |" not in page] == []


def test_an_alarm_with_an_unknown_code_leads_to_the_list_of_alarms() -> None:
    assert Alarm("from_an_extension", "knows no leader").topic == AlarmCode.OTHER.topic


def test_every_topic_is_a_section_of_the_manual() -> None:
    constants = [value for name, value in vars(manual_links).items() if re.match("[A-Z]", name)]
    for topic in (
        *(code.topic for code in AlarmCode),
        *ERRORS.values(),
        *(text for text in constants if type(text) is str),
    ):
        name, anchor = topic.split("#")
        assert section_text(pages()[name].read_text(encoding="utf-8"), anchor), topic


def test_errors_are_recognized_by_code_and_message() -> None:
    assert ERRORS.keys() <= STATUS.keys()
    message = explain(ModuleNotFoundError(name="redis")) or ""
    assert error_topic("STORE_ERROR", message) == manual_links.MISSING_EXTRA
    assert error_topic("VALIDATION_ERROR", "", [{"field": "name"}]) == ""


def test_chronosctl_prints_a_section_and_refuses_an_unknown_one() -> None:
    found = CliRunner().invoke(app, ["docs", AlarmCode.OTHER.topic])
    assert (found.exit_code, found.stdout.splitlines()[0]) == (0, "## Alarms")
    missing = CliRunner().invoke(app, ["docs", "operations/troubleshooting#nope"])
    assert (missing.exit_code, missing.stdout) == (1, "")
    assert "has no section nope" in missing.stderr
