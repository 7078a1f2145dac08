"""Checks that every alarm and common error leads to a section of the manual."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

from typer.testing import CliRunner

from app import manual_links
from app.api.problems import STATUS
from app.cli.main import app
from app.features.search.manual import pages, section_text
from app.manual_links import ALARMS, ERRORS, OTHER_ALARMS, alarm_topic, error_topic
from app.node.control import HELD
from engine.core.extras import explain
from engine.model.ownership import SUSPENSION_ALARM
from engine.raft.membership import JOIN_AGAIN

ROOT = Path(__file__).parents[2]
ALARM_FUNCTION = re.compile(
    r"\w*alarms|time_alarm|find_health_problem|find_obstacle|find_exclusion|_check_rivals"
)


def _text(node: ast.AST | None, names: dict[str, str]) -> str:
    """Return a string expression's text, with `…` for each part that is not known."""
    match node:
        case ast.Constant(str(text)):
            return text
        case ast.JoinedStr(parts):
            return "".join(_text(part, names) for part in parts)
        case ast.FormattedValue(value) | ast.IfExp(body=value):
            return _text(value, names)
        case ast.Name(name):
            return names.get(name, "…")
    return "…"


def _alarms_in(node: ast.AST, names: dict[str, str]) -> Iterator[str]:
    """Yield the texts that a function yields, returns in a list, or puts in a `HealthProblem`."""
    match node:
        case ast.Assign([ast.Name(name)], value):
            names[name] = _text(value, names)
        case ast.Call(ast.Name("HealthProblem"), [_, reason, hint]):
            yield f"{_text(reason, names)}: {_text(hint, names)}"
        case ast.Return(ast.JoinedStr() as value):
            yield _text(value, names)
        case ast.Yield(value) | ast.Return(ast.List([value]) | ast.ListComp(value)):
            yield _text(value, names)
    for child in ast.iter_child_nodes(node):
        yield from _alarms_in(child, names)


def _alarms() -> set[str]:
    """Return the texts of all alarms, read from the functions that produce them."""
    # `chronosctl` and the console make the last two from other fields of the status.
    alarms = {HELD, "job cannot be scheduled", "the clock jumped by"}
    for file in [*(ROOT / "app").rglob("*.py"), *(ROOT / "engine").rglob("*.py")]:
        source = file.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(source)) if "alarms(" in source else ():
            if isinstance(node, ast.FunctionDef) and ALARM_FUNCTION.fullmatch(node.name):
                alarms.update(
                    _alarms_in(
                        node, {"SUSPENSION_ALARM": SUSPENSION_ALARM, "JOIN_AGAIN": JOIN_AGAIN}
                    )
                )
    return {alarm for alarm in alarms if alarm.strip("…: ")}


def test_every_alarm_has_a_topic_and_a_row_in_troubleshooting() -> None:
    alarms = _alarms()
    assert [alarm for alarm in alarms if alarm_topic(alarm) == OTHER_ALARMS] == []
    phrases = [phrase for phrases in ALARMS.values() for phrase in phrases]
    unused = [phrase for phrase in phrases if not any(phrase in alarm for alarm in alarms)]
    assert unused == ["has no verdict"]  # `_text` reads only the first branch of a condition
    page = pages()["operations/troubleshooting"].read_text(encoding="utf-8")
    assert [phrase for phrase in phrases if f"`{phrase}`" not in page] == []


def test_every_topic_is_a_section_of_the_manual() -> None:
    constants = [value for name, value in vars(manual_links).items() if re.match("[A-Z]", name)]
    for topic in (*ALARMS, *ERRORS.values(), *(text for text in constants if type(text) is str)):
        name, anchor = topic.split("#")
        assert section_text(pages()[name].read_text(encoding="utf-8"), anchor), topic


def test_errors_are_recognized_by_code_and_message() -> None:
    assert ERRORS.keys() <= STATUS.keys()
    message = explain(ModuleNotFoundError(name="redis")) or ""
    assert error_topic("STORE_ERROR", message) == manual_links.MISSING_EXTRA
    assert error_topic("VALIDATION_ERROR", "", [{"field": "name"}]) == ""


def test_chronosctl_prints_a_section_and_refuses_an_unknown_one() -> None:
    found = CliRunner().invoke(app, ["docs", OTHER_ALARMS])
    assert (found.exit_code, found.stdout.splitlines()[0]) == (0, "## Alarms")
    missing = CliRunner().invoke(app, ["docs", "operations/troubleshooting#nope"])
    assert (missing.exit_code, missing.stdout) == (1, "")
    assert "has no section nope" in missing.stderr
