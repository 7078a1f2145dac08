"""The state that the steps of the planner share."""

from __future__ import annotations

from datetime import datetime
from typing import Final

from app.features.assistant.questions.columns import (
    RUNS_TABLE,
    Table,
    group_columns,
)
from app.features.assistant.questions.conditions import Alternatives
from app.features.assistant.questions.parts import (
    Condition,
    Kind,
    Part,
    Parts,
    is_a,
    literal,
    misfit,
)
from app.features.assistant.questions.plan import Column, QueryPlan
from app.features.assistant.questions.subjects import (
    choose_table,
    take_subject,
)

_TIME_VERBS: Final = {
    "scheduled_time": "scheduled",
    "completed_at": "finished",
    "recorded_at": "made",
}


class Draft:
    """A question's parts, and the plan that is being built from them.

    Attributes:
        now: the current time in the user's time zone.
        time: the column that periods and times of day refer to.
        row_noun: the noun that names the table's rows, such as "runs", if the question has one.
        per: the groups from "per ...", as opposed to those of the subject.
        filters: the filters that select rows.
        clause_rows: SQL for the rows that clauses on whole groups refer to, if not all rows.
    """

    def __init__(self, parts: Parts, now: datetime):
        self.parts = parts
        self.now = now
        self.table = table = choose_table(parts)
        self.plan = QueryPlan(_source(parts, table), table.noun)
        self.time = _time_column(parts, table)
        self.row_noun = next(
            (noun for noun in parts.find(Kind.NOUN) if noun.value == table.noun), None
        )
        self.subject = take_subject(parts, table)
        self.per: list[Column] = []
        self.filters: list[Alternatives] = []
        self.clause_rows = ""

    @property
    def depends_on_time_zone(self) -> bool:
        return any(part.kind in (Kind.PERIOD, Kind.CLOCK) for part in self.parts) or any(
            column.is_time for column in (*self.plan.groups, *self.plan.columns)
        )

    @property
    def _local_time(self) -> str:
        zone = str(self.now.tzinfo)
        if zone == "UTC":
            return self.time
        if self.table is RUNS_TABLE:
            return f"timezone({literal(zone)}, {self.time})"
        return f"timezone({literal(zone)}, timezone('UTC', {self.time}))"

    def on_time_column(self, template: Condition) -> Condition:
        """Fill in the placeholders of a condition on time."""
        return template._replace(
            sql=template.sql.format(time=self.time, local=self._local_time),
            words=template.words.format(verb=_TIME_VERBS[self.time]),
        )

    def columns_for(self, part: Part) -> tuple[Column, ...]:
        """Return the columns for a noun or group, or raise an error if the table has none."""
        noun = part.value
        is_series = part.kind is Kind.GROUP and not part.text.lower().startswith("by")
        is_series &= any(other.kind in (Kind.PERIOD, Kind.AGGREGATE) for other in self.parts)
        if noun == "hour" and not is_series and part is not self.subject.total:
            noun = "hour_of_day"
        if columns := group_columns(self.table, noun, self._local_time):
            return columns
        raise misfit(part)

    def group_by(self, part: Part) -> None:
        self.per += [column for column in self.columns_for(part) if column not in self.per]

    def is_grouped_by(self, name: str) -> bool:
        return any(column.name == name for column in self.per)

    def listed(self, kind: Kind, value: str = "") -> list[Part]:
        """Return the members of the filter that lists several jobs, periods and so on."""
        for group in self.filters:
            members = [member for member in group.members if member.kind is kind]
            if len(members) > 1 and not group.negation and value in ("", members[0].value):
                return members
        return []


def _source(parts: Parts, table: Table) -> str:
    """Return the table to read. The inline steps of workflows only count if one may be named."""
    may_name_step = any(is_a(part, Kind.SCOPE, "job") and "." in part.text for part in parts)
    is_with_steps = table is RUNS_TABLE and may_name_step
    return f"(FROM {table.name} UNION ALL FROM step_runs)" if is_with_steps else table.name


def _time_column(parts: Parts, table: Table) -> str:
    """Return the fire time for "at 2am", "per hour" and "when", unless they are about the end.

    Otherwise, return the table's usual time.
    """
    is_about_end = any(
        verb.text.lower().startswith(("finish", "complete")) for verb in parts.find(Kind.RAN)
    )
    is_about_clock = parts.find(Kind.CLOCK, Kind.WHEN) or any(
        part.kind in (Kind.GROUP, Kind.NOUN) and part.value in ("hour", "hour_of_day")
        for part in parts
    )
    if is_about_clock and table is RUNS_TABLE and not is_about_end:
        return "scheduled_time"
    return table.time
