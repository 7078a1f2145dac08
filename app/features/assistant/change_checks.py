"""Checks that a changed schedule follows every term of a phrase, and differs in nothing else.

The fire times before and after the change are compared on three levels: times of day, days and
months. On each level, a term says when the job runs ("7am", "March") or how often ("hourly",
"Fridays"). What no term says must stay as it is.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import reduce
from operator import and_, or_
from typing import Final, NamedTuple

from app.features.assistant.change_terms import DAYS, TIMES, Mention
from app.features.assistant.cron_fields import Expressions
from engine.timing.fields import Fields, values_of
from engine.timing.months import KINDS
from engine.timing.schedule_grammar.clauses import does_not_fit
from engine.timing.schedule_grammar.parsing import UnclearPhrase
from engine.timing.schedule_grammar.terms import BusinessHours, Excluded, Weekdays

REPLACE_TIMES: Final = "instead of the current times"
"""The reply with which the user accepts that the job loses runs."""
_LEVELS: Final = {"times": TIMES, "days": DAYS, "months": frozenset({"month"})}
_WEEKLY: Final = 4 * KINDS  # days are counted over all kinds of month
_HALF_MONTH: Final = 15 * KINDS
_HALF_YEAR: Final = 6


class Runs(NamedTuple):
    """A schedule's times, days or months as a bit set, and how many of them occur together."""

    values: int
    number: int


def check_change(
    mentions: Sequence[Mention],
    stated: Expressions,
    before: Expressions,
    after: Expressions,
    *,
    is_confirmed: bool,
) -> None:
    """Raise `UnclearPhrase` unless each term is true of `after`, and nothing else has changed.

    `stated` is what the terms mean for a new job. `before` is empty unless the job had a cron
    schedule. `is_confirmed` is set if the user has replied with `REPLACE_TIMES`.
    """
    mentioned = {field for mention in mentions for field in mention.fields}
    says_how_often = any(mention.says_how_often for mention in mentions)
    old, new = runs_of(before), runs_of(after)
    for mention in mentions:
        if any(_values(stated, field) != _values(after, field) for field in mention.fields):
            raise does_not_fit(mention.term)
        if mention.runs_a_day not in (None, new["times"].number) and not mentioned & TIMES:
            raise UnclearPhrase(f'at what time should it run "{mention.term.text}"?')
    if not before:
        if mentioned and not says_how_often:
            raise UnclearPhrase("how often should it run?", ("once", "every day", "every week"))
        return
    for level, fields in _LEVELS.items():
        own = [mention for mention in mentions if mention.fields & fields]
        if not own and old[level] != new[level]:
            raise UnclearPhrase(f"that would also change its {level}; write the whole schedule")
        kept = old[level].values & new[level].values
        if kept not in (0, new[level].values) and any(mention.says_only for mention in own):
            raise UnclearPhrase(f'to replace its {level}, leave out "only"')
        if own and not is_confirmed:
            if not (kept or any(mention.says_when for mention in own)):
                raise UnclearPhrase(f"should all its {level} change?", (REPLACE_TIMES,))
            _check_number(level, own, mentions, new[level].number - old[level].number)
    if mentioned & TIMES and not is_confirmed:
        _check_other_days(mentions, old["days"].values, new["days"].values)
    if says_how_often:
        _check_leftover_dates(mentioned, old, new)


def _check_number(
    level: str, own: Sequence[Mention], mentions: Sequence[Mention], added: int
) -> None:
    """Ask if terms that only say when, such as "March", would change how often the job runs."""
    # "Every Monday at 7am" and "March 5 every year" also say how often on the levels below.
    deciding = {"times": mentions, "days": [m for m in mentions if m.fields - TIMES], "months": own}
    if any(mention.says_how_often for mention in deciding[level]) or any(
        mention.says_only or isinstance(mention.term, Excluded) for mention in own
    ):
        return
    # A list such as "9am and 5pm" adds runs on purpose, but "Friday" may mean a single date.
    if added < 0 or (added and any(isinstance(mention.term, Weekdays) for mention in own)):
        raise UnclearPhrase(
            f"should it run {'less' if added < 0 else 'more'} often from now on? If not, list all "
            f"its {level}",
            (REPLACE_TIMES,),
        )


def _check_other_days(mentions: Sequence[Mention], old: int, new: int) -> None:
    """Ask about new times for some of a job's days, since the other days may be meant to stay."""
    named = [m for m in mentions if m.fields & DAYS and not isinstance(m.term, Excluded)]
    is_explicit = any(mention.says_only for mention in mentions) or any(
        "every" in mention.term.text.split()
        or not mention.says_when  # "weekly"
        or isinstance(mention.term, BusinessHours)
        for mention in named
    )
    if named and new != old and new & old == new and not is_explicit:
        raise UnclearPhrase(
            "should it stop running on its other days? If not, list all days with their times, "
            'as in "Mon-Fri at 9am and weekends at 10am in one job"',
            (REPLACE_TIMES,),
        )


def _check_leftover_dates(mentioned: set[str], old: dict[str, Runs], new: dict[str, Runs]) -> None:
    """Ask before a monthly job's day limits an hourly job, or a yearly job's month a weekly one."""
    times, days, months = (runs.number for runs in old.values())
    if not mentioned & DAYS and days < _HALF_MONTH and times == 1 < new["times"].number:
        raise UnclearPhrase("on which days should it run?", ("every day",))
    if "month" not in mentioned and months <= _HALF_YEAR and days < _WEEKLY <= new["days"].number:
        raise UnclearPhrase("in which months should it run?", ("January to December",))


def runs_of(expressions: Expressions) -> dict[str, Runs]:
    """Return a schedule's runs on each level. Its busiest day and month give the numbers."""
    parts, runs = [*map(_bit_sets, expressions.values())], {}
    for level in _LEVELS:
        together = [
            reduce(
                or_,
                (other[0] for other in parts if all(map(and_, part[1:], other[1:], strict=True))),
                0,
            )
            for part in parts
        ]
        runs[level] = Runs(reduce(or_, together, 0), max(map(int.bit_count, together), default=0))
        parts = [part[1:] for part in parts]
    return runs


def _bit_sets(values: Fields) -> tuple[int, ...]:
    """Return the seconds of the day, the days of each kind of month, and the months."""
    in_hour = sum(values.seconds << 60 * minute for minute in values_of(values.minutes))
    times = sum(in_hour << 3_600 * hour for hour in values_of(values.hours))
    return times, sum(days << 31 * kind for kind, days in enumerate(values.days)), values.months


def _values(expressions: Expressions, field: str) -> set[object]:
    name = "days" if field in DAYS else f"{field}s"
    return {getattr(values, name) for values in expressions.values()}
