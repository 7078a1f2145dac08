"""Decides the meaning of parts that depend on their neighbours, before the query is planned."""

from __future__ import annotations

from dataclasses import replace
from typing import Final

from app.features.assistant.questions.columns import MEASURES
from app.features.assistant.questions.parts import Kind, Part, Parts, UnclearQuestion, is_a, misfit
from app.features.assistant.questions.vocabulary import (
    CREATED,
    FAILED,
    FAILING_JOBS,
    FIRST_ATTEMPTS,
    HAS_ERROR,
    MISSED_JOBS,
    NOUNS,
    RETRIED,
    RUNS,
    STATE_CHANGES,
    outcome,
)
from engine.timing.numbers import format_number

_ORDERING: Final = (Kind.RANK, Kind.TOP, Kind.RECENCY)
_ABOUT_HISTORY: Final = (Kind.PERIOD, Kind.CLOCK, Kind.RATE, Kind.WHY, Kind.WHEN, Kind.ALWAYS)
_ABOUT_AMOUNTS: Final = (Kind.RANK, Kind.TOP, Kind.THRESHOLD)
_EXISTENTIAL_WORDS: Final = frozenset({"any", "some", "there", "ever", "have", "had", "that"})
"""Words of questions that one matching run answers, such as "did it have runs that failed"."""
_UNITS_MS: Final = {"hour": 3_600_000, "minute": 60_000, "second": 1_000, "millisecond": 1}
_OPERATORS: Final = {
    ">": "more than",
    ">=": "at least",
    "<": "less than",
    "<=": "at most",
    "=": "exactly",
}


def resolve(parts: Parts) -> None:
    """Rewrite the ambiguous parts of a question."""
    for step in (
        _negative_question,
        _run_as_noun,
        _take_as_need,
        _all_jobs,
        _numbers,
        _thresholds,
        _retries,
        _first_attempt,
        _error_message,
        _errors,
        _all_of_the_runs,
        _all_of_their_runs,
        _states,
        _health,
        _more_groups,
        _two_counts,
        _comparatives,
        _single_day,
        _implied_words,
    ):
        for part in parts:
            if part in parts.items:
                step(parts, part)


def threshold_words(threshold: Part) -> str:
    """Describe a threshold, such as "more than 90 seconds"."""
    number, unit = threshold.number, {"percent": "%"}.get(threshold.unit, "")
    if threshold.unit == "ms":
        name = next((name for name, size in _UNITS_MS.items() if not number % size), "millisecond")
        number /= _UNITS_MS[name]
        unit = f" {name}" if number == 1 else f" {name}s"
    return f"{_OPERATORS[threshold.value]} {format_number(number)}{unit}"


def _rewrite(parts: Parts, part: Part, *meanings: Part) -> None:
    index = parts.items.index(part)
    parts.items[index : index + 1] = [
        replace(meaning, text=part.text, lead=part.lead) for meaning in meanings
    ]


def _negative_question(parts: Parts, part: Part) -> None:
    """Refuse "didn't backup fail?" and "no failures?", in which nothing is to be left out."""
    is_filter = part.text.lower() in ("not", "never", "without")
    if part is parts.items[0] and part.kind is Kind.NOT and not is_filter:
        raise UnclearQuestion(f'"yes" would be ambiguous; ask without "{part.text}"')


def _run_as_noun(parts: Parts, part: Part) -> None:
    """Read "run" as a noun in "the longest run", but not in "when did it last run"."""
    previous = parts.before(part)
    if part.kind is not Kind.RAN or part.text.lower() != "run":
        return
    if part.lead:
        is_noun = part.lead[-1] in ("a", "any", "the", "which", "what", "single", "one")
    elif previous and previous.kind is Kind.RECENCY:
        is_noun = bool({"the", "their", "its", "whose", "show"} & set(previous.lead)) or not any(
            {"did", "does", "was", "has"} & set(other.lead) for other in parts
        )
    else:
        is_noun = previous is not None and previous.kind in (Kind.OUTCOME, Kind.MEASURE)
        is_noun |= is_a(parts.after(part), Kind.COUNT)
    if is_noun:
        _rewrite(parts, part, RUNS)


def _take_as_need(parts: Parts, part: Part) -> None:
    """Drop the "took" of "took three attempts", which is not about duration."""
    if is_a(part, Kind.MEASURE, "duration") and part.text.lower().startswith(("took", "tak")):
        following = parts.after(part, Kind.THRESHOLD, Kind.NUMBER, Kind.RANK)
        counted = parts.after(parts.items[0]) if is_a(parts.items[0], Kind.COUNT) else None
        if any(
            other and other.value in ("attempts", "retries", "retried")
            for other in (following, counted)
        ):
            parts.items.remove(part)


def _all_jobs(parts: Parts, part: Part) -> None:
    """Read "did all jobs succeed" as "did all runs succeed"."""
    if parts.find(Kind.YES_NO) and [other.value for other in parts.find(Kind.OUTCOME)] == [
        "success"
    ]:
        is_each = is_a(part, Kind.GROUP, "job")
        is_all = is_a(part, Kind.NOUN, "job") and is_a(parts.before(part), Kind.ALL)
        if (is_each or is_all) and parts.find(Kind.RECENCY):
            raise misfit(part)  # the last runs of each job are not the last of all runs
        if is_each:
            _rewrite(parts, part, Part(Kind.ALL), RUNS)
        elif is_all:
            _rewrite(parts, part, RUNS)


def _numbers(parts: Parts, part: Part) -> None:
    """Keep a number as the row limit in "top 5" or "which 5 jobs". Otherwise it is a threshold."""
    if part.kind is not Kind.NUMBER:
        return
    neighbours = (parts.before(part), parts.after(part))
    is_limit = any(other and other.kind in _ORDERING for other in neighbours) or not any(
        parts.precedes(other, part) for other in parts.find(Kind.NOUN, Kind.YES_NO)
    )
    if not is_limit:
        _rewrite(parts, part, Part(Kind.THRESHOLD, "=", number=part.number))
    elif part.number < 1 or part.number % 1:
        raise misfit(part)


def _thresholds(parts: Parts, part: Part) -> None:
    """Turn a threshold on each run into an outcome. Thresholds on groups stay as they are."""
    if part.kind is not Kind.THRESHOLD:
        return
    if part.unit == "percent":
        if not parts.find(Kind.RATE):  # "fails more than 20% of the time"
            parts.items.append(Part(Kind.RATE, text=part.text))
        return
    skipped = (Kind.THRESHOLD, Kind.AND, Kind.OR)
    previous, following = parts.before(part, *skipped), parts.after(part, *skipped)
    if part.unit == "ms":
        names = {"late": "lateness", "lateness": "lateness", "duration": "duration"}
    elif part.unit == "times":
        names = {"retried": "retries"}
    else:
        names = {name: name for name in ("attempts", "retries", "failed_attempts")}
    owners = [
        other
        for other in (following, previous)
        if other and other.kind in (Kind.OUTCOME, Kind.MEASURE) and other.value in names
    ]
    if not owners and part.unit != "ms":
        is_counted = is_a(parts.after(part, Kind.OUTCOME, Kind.SCOPE, *skipped), Kind.NOUN)
        if not (part.unit or is_counted or is_a(previous, Kind.COUNT)):
            raise UnclearQuestion(f'"{part.text}" needs a unit, such as "minutes" or "times"')
        return
    name = names[owners[0].value] if owners else "duration"
    owners = [owner for owner in owners if names[owner.value] == name]
    functions = parts.find(Kind.AGGREGATE)
    is_about_runs = is_a(parts.before(part, Kind.MEASURE, Kind.RAN, *skipped), Kind.NOUN, "run")
    if not is_about_runs and any(
        function.value != "total" or not parts.find(Kind.COUNT) for function in functions
    ):
        for owner in owners:
            _rewrite(parts, owner, Part(Kind.MEASURE, name))
        if not parts.find(Kind.MEASURE):
            _rewrite(parts, part, Part(Kind.MEASURE, name), part)
        return
    measure = MEASURES[name]
    bounds = [part]
    while (other := parts.after(bounds[-1], Kind.AND, Kind.OR)) and other.kind is Kind.THRESHOLD:
        if other.unit != part.unit:
            break
        bounds.append(other)
    for bound in bounds:
        sql = f"{measure.sql} {bound.value} {format_number(bound.number)}"
        if measure.unit == "ms":
            words, timing = f"with a {measure.words} of {threshold_words(bound)}", name
        else:
            words, timing = f"with {threshold_words(bound)} {name.replace('_', ' ')}", ""
        _rewrite(
            parts, bound, outcome(f"{name} {bound.value}", sql, words, "matching", timing=timing)
        )
    for owner in owners:
        parts.items.remove(owner)  # it is now expressed by the outcome


def _retries(parts: Parts, part: Part) -> None:
    """Read "retries" as an outcome in "runs with retries", and as a measure if it is counted."""
    if is_a(part, Kind.MEASURE, "attempts", "retries"):
        following = parts.after(part)
        is_counted = is_a(parts.before(part), Kind.COUNT)
        has_outcome = following and following.kind is Kind.OUTCOME
        if is_counted and has_outcome and not is_a(parts.after(part, Kind.OUTCOME), Kind.NOUN):
            raise misfit(part)  # "how many attempts timed out" is not about runs
        is_counted |= "by" in part.lead
        is_counted |= bool(parts.find(Kind.AGGREGATE, Kind.RANK)) or part is parts.items[0]
        if part.value == "retries" and not is_counted:
            _rewrite(parts, part, RETRIED)


def _first_attempt(parts: Parts, part: Part) -> None:
    """Make "succeeded on the first attempt" one outcome, so that a rate is among all runs."""
    negation = parts.before(part) if is_a(parts.before(part), Kind.NOT) else None
    others = [other for other in parts.find(Kind.OUTCOME) if other is not part]
    statuses = [other for other in others if other.value in FIRST_ATTEMPTS]
    is_rate = [is_a(parts.after(status), Kind.RATE, "named") for status in statuses] == [True]
    if is_a(part, Kind.OUTCOME, "retried") and negation and is_rate:
        if statuses[0].value != "success":
            raise misfit(negation, part)
        parts.items.remove(negation)  # "success rate without retries"
    elif not is_a(part, Kind.OUTCOME, "first_attempt"):
        return
    elif len(statuses) != 1 or (negation and statuses[0].value != "success"):
        raise misfit(part)  # only the outcome of the last attempt is known
    elif negation:
        return
    _rewrite(parts, statuses[0], FIRST_ATTEMPTS[statuses[0].value])
    parts.items.remove(part)


def _error_message(parts: Parts, part: Part) -> None:
    """Read "error" as the message in "failed with no error", because the failure is a given."""
    is_negated = is_a(parts.before(part), Kind.NOT)
    verb = parts.before(part, Kind.NOT, Kind.NOUN, Kind.SCOPE, Kind.PERIOD, Kind.CLOCK, Kind.BUT)
    follows_failure = is_a(verb, Kind.OUTCOME, "failed")
    if is_a(part, Kind.NOUN, "error", "message") and "error" in part.text.lower():
        is_tested = is_negated or part.lead[-2:] == ("with", "an")
        if is_tested and (follows_failure or part.value == "message"):
            _rewrite(parts, part, HAS_ERROR)


def _all_of_the_runs(parts: Parts, part: Part) -> None:
    """Read "did the last 3 runs succeed" as a question about all of them."""
    if not (is_a(part, Kind.NOUN, "run") and part.is_plural and parts.find(Kind.YES_NO)):
        return
    words = {word for other in parts for word in other.lead}
    first = parts.items[1]
    is_definite = bool({"the", "its", "those", "these"} & {*first.lead, *part.lead})
    is_definite |= is_a(parts.before(part, Kind.NUMBER), Kind.RECENCY)
    is_existential = parts.items[0].text == "any" or words & _EXISTENTIAL_WORDS
    has_other_test = parts.find(
        Kind.ALL, Kind.ALWAYS, Kind.THRESHOLD, Kind.RATE, Kind.MEASURE, Kind.TREND
    )
    is_subject = part is parts.find(Kind.NOUN)[0] and any(
        parts.precedes(part, other) for other in parts.find(Kind.OUTCOME, Kind.RAN)
    )
    if is_definite and is_subject and not (is_existential or has_other_test):
        parts.items.append(Part(Kind.ALWAYS, text=part.text))


def _all_of_their_runs(parts: Parts, part: Part) -> None:
    """Read "failed their last 3 runs" and "whose last 3 runs failed" as 3 failures among these."""
    previous, number = parts.before(part), parts.after(part)
    if part.kind is not Kind.RECENCY or number is None or number.kind is not Kind.NUMBER:
        return
    is_all = is_a(previous, Kind.ALL)
    is_object = part.lead in (("their",), ("its",), ("the",))
    verb = parts.after(number, Kind.NOUN)
    is_subject = part.lead == ("whose",) and verb and verb.kind is Kind.OUTCOME and not verb.lead
    if is_subject or (is_a(parts.before(part, Kind.ALL), Kind.OUTCOME) and (is_all or is_object)):
        if previous and is_all:
            parts.items.remove(previous)
        parts.items.append(Part(Kind.THRESHOLD, "=", number=number.number, text=number.text))


def _errors(parts: Parts, part: Part) -> None:
    """Read "errors" as their messages in "which errors", and as failed runs in "most errors"."""
    if not is_a(part, Kind.NOUN, "error"):
        return
    is_subject = part is parts.find(Kind.NOUN)[0] and not parts.find(Kind.YES_NO, Kind.RATE)
    is_counted = is_a(parts.before(part, Kind.SCOPE), Kind.COUNT) or (
        parts.find(Kind.GROUP) and not parts.find(Kind.RANK, Kind.TOP)
    )
    is_shown = {"what", "which", "their", "its"} & set(part.lead)
    if is_shown or (is_subject and not is_counted and not parts.find(Kind.RECENCY, Kind.WHEN)):
        failed = [] if parts.find(Kind.OUTCOME) else [FAILED]
        _rewrite(parts, part, *failed, Part(Kind.NOUN, "message"))
    else:
        _rewrite(parts, part, FAILED, RUNS)


def _states(parts: Parts, part: Part) -> None:
    """Read "disabled" as a change in "who disabled it" or "disabled yesterday"."""
    if is_a(part, Kind.SCOPE, "paused", *STATE_CHANGES):
        is_about_runs = parts.find(Kind.OUTCOME, Kind.RAN, Kind.MEASURE) or any(
            noun.value == "run" and noun.text.lower() != "times" for noun in parts.find(Kind.NOUN)
        )
        if parts.find(Kind.WHO, Kind.WHEN, Kind.PERIOD, Kind.CHANGE) and not is_about_runs:
            if part.value == "paused":
                raise UnclearQuestion("to see past pauses, use: chronosctl job pauses --past")
            _rewrite(parts, part, STATE_CHANGES[part.value])


def is_about_present(parts: Parts, part: Part) -> bool:
    """Return whether an outcome such as "failing" describes jobs as they are now."""
    if part.kind is not Kind.OUTCOME:
        return False
    nouns = [noun.value for noun in parts.find(Kind.NOUN)]
    # "Which namespace has the most failing jobs" counts jobs, whereas "most failing" counts runs.
    counts_jobs = nouns == ["namespace", "job"]
    past = _ABOUT_HISTORY if counts_jobs else (*_ABOUT_HISTORY, *_ABOUT_AMOUNTS)
    if any(other.kind in past or is_a(other, Kind.NOUN, "run") for other in parts):
        return False
    word = part.text.lower()
    is_missed = word == "missed" and bool({"is", "are"} & set(part.lead))
    return word in ("failing", "broken") or is_missed or "currently" in part.lead


def _health(parts: Parts, part: Part) -> None:
    """Read "failing" as the jobs' health in "which jobs are failing"."""
    if not is_about_present(parts, part):
        return
    if part.value == "failed":
        # "failing with status 500" is also about the failed runs of these jobs
        has_details = len(parts.find(Kind.OUTCOME)) > 1 or any(
            noun.value not in ("job", "namespace") for noun in parts.find(Kind.NOUN, Kind.GROUP)
        )
        if has_details and parts.find(Kind.NOT, Kind.EXCEPT, Kind.OR):
            raise misfit(part)
        _rewrite(parts, part, FAILING_JOBS, *([FAILED] if has_details else []))
    elif part.text.lower() == "missed":
        _rewrite(parts, part, MISSED_JOBS)


def _more_groups(parts: Parts, part: Part) -> None:
    """Read "status" as a group in "per job and status"."""
    follows_group = is_a(parts.before(part, Kind.AND), Kind.GROUP) and is_a(
        parts.before(part), Kind.AND
    )
    if follows_group and is_a(part, Kind.NOUN, *NOUNS) and not part.lead:
        _rewrite(parts, part, Part(Kind.GROUP, part.value))


def _two_counts(parts: Parts, part: Part) -> None:
    """Read "runs and failures" as two counts, rather than as the runs that failed."""
    previous, following = parts.before(part), parts.after(part)
    if part.kind is not Kind.AND or previous is None or not is_a(previous, Kind.NOUN, "run"):
        return
    is_filtered = is_a(parts.before(previous), Kind.OUTCOME)
    if following is None or following.kind is Kind.COUNT:
        return
    if is_filtered and following.kind in (Kind.NOUN, Kind.MEASURE, Kind.AGGREGATE):
        if not following.lead and following.value not in NOUNS:
            raise misfit(part)  # the outcome would also apply to the second figure
    elif not is_filtered and following.kind is Kind.OUTCOME and not parts.find(Kind.RATE):
        _rewrite(parts, part, part, Part(Kind.COUNT))
        if len(parts.find(Kind.COUNT)) == 1:
            parts.items.insert(0, Part(Kind.COUNT, text=previous.text))


def _comparatives(parts: Parts, part: Part) -> None:
    """Read "which is slower" as a ranking of the jobs that the question names."""
    if part.unit == "comparative":
        if sum(scope.value == "job" for scope in parts.find(Kind.SCOPE)) < 2:
            raise misfit(part)
        parts.items.insert(0, Part(Kind.NOUN, "job", text="job"))


def _single_day(parts: Parts, part: Part) -> None:
    """Read "the most failures in a single day" as a question about days."""
    if part.unit == "single" and all(noun.value == "run" for noun in parts.find(Kind.NOUN)):
        if parts.find(Kind.THRESHOLD) or not parts.find(Kind.RANK):
            raise misfit(part)
        parts.items.remove(part)
        parts.items.insert(0, Part(Kind.NOUN, "day", text=part.text))


def _implied_words(parts: Parts, part: Part) -> None:
    """Add the words that "the status of backup", "p95 of backup" or "what failed most" omit."""
    kinds = {other.kind for other in parts} - {Kind.SCOPE, Kind.AND}
    nouns = [noun.value for noun in parts.find(Kind.NOUN)]
    if is_a(part, Kind.NOUN, "status") and kinds == {Kind.NOUN} and nouns == ["status"]:
        if any(scope.value == "job" for scope in parts.find(Kind.SCOPE)):
            _rewrite(parts, part, part, Part(Kind.RECENCY, "last"))
    elif part.kind is Kind.AGGREGATE and part.number and not nouns and Kind.MEASURE not in kinds:
        _rewrite(parts, part, part, Part(Kind.MEASURE, "duration"))
    elif (
        part.kind is Kind.RANK
        and not nouns
        and Kind.OUTCOME in kinds
        and not kinds & {Kind.GROUP, Kind.MEASURE}
    ):
        _rewrite(parts, part, part, Part(Kind.NOUN, "job"))
    elif part.kind is Kind.RECENCY and kinds <= {Kind.RECENCY, Kind.NOUN, Kind.NUMBER}:
        if nouns == ["job"]:
            _rewrite(parts, part, part, CREATED)
    elif (
        part.text.lower() in ("usually", "typically", "normally")
        and nouns[:1] not in ([], ["run"])
        and not kinds & {Kind.MEASURE, Kind.GROUP, Kind.THRESHOLD}
    ):
        _rewrite(parts, part, Part(Kind.RANK, "most"))
