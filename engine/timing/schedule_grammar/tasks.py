"""Separates the words that describe a job's task from the terms of its schedule.

Unknown words are taken as the task only if they stand apart from the schedule, and none of them
could change the timing. The last word is where an unknown modifier would stand, as in "sync data
excl weekends", so it must be known to belong to the task. Otherwise the user is asked.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Sequence
from difflib import get_close_matches
from itertools import groupby
from typing import Final, NamedTuple

from engine.timing.schedule_grammar import vocabulary
from engine.timing.schedule_grammar.parsing import UnknownWords
from engine.timing.schedule_grammar.terms import (
    And,
    Comma,
    Interval,
    Months,
    Term,
    Time,
    Word,
    Zone,
)

TARGET: Final = "§"
"""Stands in a phrase where the job's URL or command was."""
CONFIRMATION: Final = "is part of the name"
"""Follows a word in the reply that confirms that the word belongs to the task."""
_PLAIN_WORD: Final = re.compile(r"[a-z/~][a-z0-9_./'-]*")
_TIME_ENDING: Final = re.compile(r"(?:days?|time|nights?|ly|hours?|weeks?|months?|years?)$")
_PREPOSITIONS: Final = ("at", "on", "in")
_COMPLETE_OPENINGS: Final = ("every ", "on ", "at ", "once ")
"""These words end a noun phrase before them. "Monday" does not, as in "the first Monday"."""


class Separated(NamedTuple):
    """The terms of the schedule, and the words that name the task."""

    terms: list[Term]
    task: list[str]


def separate_task(terms: Sequence[Term], confirmed: Collection[str]) -> Separated:
    """Split terms into the schedule and the task, or raise `UnknownWords`.

    `confirmed` has the words that the user has declared to be part of the task.
    """
    timing = [index for index, term in enumerate(terms) if not isinstance(term, Word | And | Comma)]
    first, stop = (timing[0], timing[-1] + 1) if timing else (len(terms), len(terms))
    schedule = [term for term in terms[first:stop] if not isinstance(term, Word)]
    before, after = _words(terms[:first]), _words(terms[stop:])
    has_target = any(term.text == TARGET for term in terms)
    if schedule and schedule[0].text.startswith("of "):  # "the report of March"
        raise _unknown([*before, schedule[0].text])
    task = _content(before)
    if task and not (_is_harmless(before, has_target) and _can_precede(before, schedule)):
        raise _unknown(before)
    if task:
        require_clear_end(terms[:first], schedule, confirmed)
    for is_word, run in groupby(enumerate(terms[first:stop], first), _is_word):
        indexes = [index for index, _ in run]
        words = _words(terms[indexes[0] : indexes[-1] + 1]) if is_word else []
        if words[-1:] in (["start"], ["starts"]) and not isinstance(terms[indexes[-1] + 1], Time):
            raise _unknown(words)
        if content := _content(words):
            is_clear = _has_verb(words) and _is_task_noun(content[-1])
            if task or has_target or not (is_clear and _is_harmless(words, has_target)):
                raise _unknown(words)
            task = content
    if content := _content(after):
        is_recipient = bool(task) and content[0] != after[0] == "to" and _is_task_noun(content[-1])
        is_action = _has_verb(after) and (after[0] == "to" or not has_target or TARGET in after)
        if not ((is_recipient or is_action) and _is_harmless(after, has_target)):
            raise _unknown(after)
        require_clear_end(terms[stop:], [], confirmed)
        task += content
    return Separated(schedule, [word for word in task if word not in vocabulary.LEFT_OUT_OF_NAMES])


def require_clear_end(
    task: Sequence[Term], schedule: Sequence[Term], confirmed: Collection[str]
) -> None:
    """Raise `UnknownWords` unless the last word of a task is known not to modify the schedule.

    `schedule` has the terms that follow the task.
    """
    words = _words(task)
    content = _content(words)
    if not content or content[-1] in confirmed or _is_task_noun(content[-1]):
        return
    *leading, last = content
    opening = schedule[0] if schedule else None
    is_apart = not opening or task[-1].text == "," or opening.text.startswith(_COMPLETE_OPENINGS)
    is_time_only = bool(schedule) and all(
        isinstance(term, Time | Zone | And | Comma) for term in schedule
    )
    if _is_verb(content):  # "clean up daily", but not "drop weekends"
        is_clear = is_apart or isinstance(opening, Interval)
    elif leading and leading[-1] in vocabulary.ARTICLES:  # "back up the wiki"
        is_clear = is_apart and (len(leading) == 1 or _takes_object(leading[:-1]))
    else:  # "back up phoenix, daily"
        is_clear = _is_verb(leading) and task[-1].text == "," and opening is not None
    if is_time_only and not _is_verb(content):  # the word may name the day
        is_clear = False
    if not is_clear:
        raise is_part_of_name(last)


def is_part_of_name(word: str) -> UnknownWords:
    """Return the question about a word that may belong to either the task or the schedule."""
    return UnknownWords(
        f'is "{word}" part of the name of the job? If it says when the job runs, use other words',
        choices=(f"{word} {CONFIRMATION}",),
    )


def name_words(terms: Sequence[Term]) -> list[str]:
    """Return the words that the start of a task adds to the job's name."""
    return [word for word in _content(_words(terms)) if word not in vocabulary.LEFT_OUT_OF_NAMES]


def _is_verb(words: list[str]) -> bool:
    """Return whether words are only a verb, such as "back up"."""
    return (
        bool(words)
        and not vocabulary.TASK_VERBS.isdisjoint((words[0], words[0].removesuffix("s")))
        and vocabulary.PARTICLES.issuperset(words[1:])
    )


def _takes_object(words: list[str]) -> bool:
    """Return whether the last words are known to introduce an object, unlike "avoiding"."""
    return words[-1] in vocabulary.LINKS or _is_verb(words[-1:]) or _is_verb(words[-2:])


def _is_word(indexed: tuple[int, Term]) -> bool:
    return isinstance(indexed[1], Word)


def _words(terms: Sequence[Term]) -> list[str]:
    return " ".join(term.text for term in terms if not isinstance(term, Comma)).split()


def _content(words: list[str]) -> list[str]:
    """Return the words that remain without phrases such as "I need a job that runs"."""
    text = " ".join(word for word in words if word != TARGET)
    return vocabulary.CLOSING.sub("", vocabulary.REQUEST.sub("", text)).split()


def _unknown(words: list[str]) -> UnknownWords:
    content = _content(words)
    if content and _has_verb(words) and (word := next(filter(_may_affect_timing, content), "")):
        return UnknownWords(
            f'"{word}" in "{" ".join(content)}" may say when the job runs, so it cannot be part '
            "of the name; leave it out, or use other words",
            example="load the sales every day at 5am",
        )
    return unknown_words(" ".join(word for word in words if word != TARGET))


def unknown_words(text: str) -> UnknownWords:
    """Return the question about words that match no rule."""
    return UnknownWords(
        f'what does "{text}" mean here? Leave it out, or use other words',
        example="every weekday at 9am",
    )


def _is_harmless(words: list[str], has_target: bool) -> bool:
    """Return whether nothing is lost if the words only become the job's name."""
    content = _content(words)
    if any(map(_may_affect_timing, content)) or _has_unknown_setting(content):
        return False
    if content[-1] in vocabulary.LEFT_OUT_OF_NAMES or _TIME_ENDING.search(content[-1]):
        return False
    if not has_target:
        return True
    # The words must not be a second action, or a part of the request or command.
    following = words[words.index(TARGET) + 1 :] if TARGET in words else []
    is_purpose = not _content(following) or following[0] == "to"
    return _has_verb(words) and is_purpose and not {"and", "with", "using", "as"} & {*content}


def _has_verb(words: list[str]) -> bool:
    first = _content(words)[0]
    requested = " ".join(words[: words.index(first)])
    return first in vocabulary.TASK_VERBS or vocabulary.RUN.search(requested) is not None


def _is_task_noun(word: str) -> bool:
    return not vocabulary.TASK_NOUNS.isdisjoint(
        (word, word.removesuffix("s"), word.removesuffix("es"), re.sub("ies$", "y", word))
    )


def _can_precede(words: list[str], schedule: list[Term]) -> bool:
    """Return whether words can be a task at all, given the schedule that follows them."""
    if not schedule:
        return _has_verb(words)
    return not (isinstance(schedule[0], Months) and " " not in schedule[0].text)  # "email April"


def _may_affect_timing(word: str) -> bool:
    if word in vocabulary.TASK_VERBS:
        return False
    return (
        not _PLAIN_WORD.fullmatch(word)
        or word.endswith("n't")
        or not vocabulary.TIMING_WORDS.isdisjoint(re.split("['-]", word))
        or word.removesuffix("s") in vocabulary.TIMING_WORDS
        or (word.endswith("ly") and word not in vocabulary.NOT_ADVERBS)
        or bool(get_close_matches(word, vocabulary.LONG_TIMING_WORDS, 1, 0.8))
    )


def _has_unknown_setting(words: list[str]) -> bool:
    """Return whether "at", "on" or "in" is followed by something that may be a time."""
    return any(
        word in _PREPOSITIONS
        and vocabulary.LOCATIONS.isdisjoint(
            following.removesuffix("s") for following in words[index + 1 : index + 4]
        )
        for index, word in enumerate(words)
    )
