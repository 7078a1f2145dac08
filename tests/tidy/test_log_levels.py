"""Each difference between log levels is named once, in `engine/state/levels.py`."""

import re
from pathlib import Path

import pytest
from packaging.version import Version

from engine.core.version import LEVEL, OLDEST_LEVEL
from engine.state.levels import LiveRules, rules_at
from engine.state.migrations.levels import ReplayRules
from tests.kit.releases import FOLDER, recorded
from tests.recorders.release.log_level import names_by_level

ROOT = Path(__file__).parents[2]
TABLE = "engine/state/levels.py"
MIGRATIONS = {"engine/state/migrations/levels.py", "engine/state/migrations/releases.py"}
SOURCES = {
    path.relative_to(ROOT).as_posix(): path.read_text()
    for package in ("engine", "app")
    for path in (ROOT / package).rglob("*.py")
}
COMPARISON = re.compile(r"level(\(\))? [<>]=? (\d|\w*LEVEL)")
FLOOR = "engine/raft/older_nodes.py"
"""Compares the levels of peers with `OLDEST_LEVEL`, which is not a rule."""
RELEASES = [
    path.parent.name
    for path in sorted(FOLDER.glob("*/commit"))
    if Version(path.parent.name.partition("-")[0]) >= Version("0.1.4")
]
"""The releases that recorded their levels. That of 0.1.4 includes the levels of earlier ones."""


def names_used_after(prefix):
    return {name for text in SOURCES.values() for name in re.findall(rf"{prefix}\.(\w+)", text)}


def test_only_the_table_compares_levels():
    comparing = {path for path, text in SOURCES.items() if COMPARISON.search(text)}
    assert comparing == {TABLE, FLOOR, *MIGRATIONS}


def test_every_difference_is_used_and_applies_at_the_current_level():
    rules = vars(rules_at(LEVEL))
    assert all(rules.values())
    assert set(rules) <= names_used_after(r"rules(?:\(\)|_at\(.*?\))?")


def test_proposers_can_read_only_the_differences_between_live_nodes():
    assert not any(vars(LiveRules(OLDEST_LEVEL)).values())
    assert all(vars(ReplayRules(OLDEST_LEVEL)).values())


def test_the_state_is_not_asked_about_the_levels_that_it_does_not_store():
    before_level_4 = {name for name, applies in vars(rules_at(3)).items() if applies}
    assert not before_level_4 & names_used_after(r"state\.rules")


@pytest.mark.parametrize("release", RELEASES)
def test_the_rules_and_commands_of_a_released_level_never_change(release):
    levels = recorded(release, "data/levels")
    highest = max(map(int, levels))
    # A rule that only proposers read is deleted once no live node can lack it.
    remaining = vars(rules_at(LEVEL))
    for names in levels.values():
        names["rules"] = [name for name in names["rules"] if name in remaining]
    assert names_by_level(highest) == levels, (
        f"Release {release} wrote logs of the levels up to {highest}, which must replay as they "
        "did. Put new rules and commands in a higher level."
    )


@pytest.mark.parametrize("release", RELEASES)
def test_the_table_does_not_call_a_released_level_unreleased(release):
    unreleased = SOURCES[TABLE].partition("# Not released yet.")[2]
    assert set(re.findall(r"level >= (\d+)", unreleased)).isdisjoint(
        recorded(release, "data/levels")
    )
