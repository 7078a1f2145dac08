from __future__ import annotations

import pytest

from engine.scheduler.advance_plans import AHEAD_US, AdvancePlans
from engine.scheduler.planner import Plan
from engine.state.messages.calendars import CalendarDeleted
from engine.state.messages.executions import StartExecutions
from engine.state.messages.findings import FindingsForgotten
from tests.kit.engine.scheduler import committed

AT = 10 * AHEAD_US
PLAN = Plan(StartExecutions(epoch=1))


@pytest.fixture
def ahead() -> AdvancePlans:
    plans = AdvancePlans()
    plans.add(AT, ["job_1"], PLAN)
    return plans


def test_only_one_upcoming_fire_time_is_planned_at_a_time(ahead: AdvancePlans) -> None:
    assert not AdvancePlans().can_plan(AT, AT - AHEAD_US - 1)
    assert AdvancePlans().can_plan(AT, AT - AHEAD_US)
    assert not AdvancePlans().can_plan(AT, AT)
    assert ahead.can_plan(AT, AT - 1)
    assert not ahead.can_plan(AT + 1, AT - 1)


def test_plan_is_returned_once_when_it_is_due(ahead: AdvancePlans) -> None:
    assert ahead.pop(AT - 1) == []
    assert ahead.pop(AT) == [(["job_1"], PLAN)]
    assert ahead.pop(AT) == []
    assert ahead.at is None


def test_first_of_several_plans_is_returned_alone(ahead: AdvancePlans) -> None:
    ahead.add(AT, ["job_2"], PLAN)
    ahead.add(AT, ["job_3"], PLAN)
    assert ahead.pop(AT) == [(["job_1"], PLAN)]
    assert ahead.is_due(AT)
    assert ahead.pop(AT) == [(["job_2"], PLAN), (["job_3"], PLAN)]
    assert not ahead.is_due(AT)


def test_change_to_a_plans_inputs_invalidates_it(ahead: AdvancePlans) -> None:
    assert not ahead.is_changed_by(committed(FindingsForgotten(before_us=1)))
    assert ahead.is_changed_by(committed(CalendarDeleted(name="bank")))
    ahead.drop()
    assert not ahead.can_plan(AT, AT - 1), "or edits one after the other would have it planned anew"
    assert ahead.can_plan(AT + 1, AT - 1)
