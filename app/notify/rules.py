"""The rules that hold: what people wrote, and one for everybody who wrote none."""

from __future__ import annotations

from typing import Final, NamedTuple

from engine.core.containment import contained
from engine.core.ids import Instant
from engine.model.kinds.rule import RuleSpec, minute_of
from engine.model.resource import key_of
from engine.state.view import View
from engine.timing.local_days import DAY_US, landing, wall_at
from engine.timing.zones import find_zone

DEFAULT: Final = key_of("rule", "default", "default")
"""Where nobody wrote a rule of this name, all jobs and all channels have this one."""


_MINUTE_US: Final = 60_000_000


class Rule(NamedTuple):
    """A rule and where it stands."""

    key: str
    namespace: str
    spec: RuleSpec


def rules_of(view: View) -> list[Rule]:
    """All that are enabled."""
    written = []
    for rule in view.resources("rule"):
        with contained("alert rule", rule.key):
            written.append(Rule(rule.key, rule.namespace, RuleSpec.model_validate(rule.body)))
    if all(rule.key != DEFAULT for rule in written):
        written.append(Rule(DEFAULT, "default", RuleSpec()))
    return [rule for rule in written if rule.spec.enabled]


def deadlines(spec: RuleSpec, now: Instant) -> tuple[Instant, Instant, Instant]:
    """The last two moments of `done_by` that are past, and the next one."""
    zone = find_zone(spec.timezone)
    wall = wall_at(zone, now)
    due = wall // DAY_US * DAY_US + minute_of(spec.done_by) * _MINUTE_US
    if due > wall:
        due -= DAY_US
    return landing(zone, due - DAY_US), landing(zone, due), landing(zone, due + DAY_US)
