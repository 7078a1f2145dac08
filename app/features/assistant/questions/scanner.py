"""Splits a question into typed parts. Every word must belong to a part or be a function word."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import replace
from datetime import datetime
from functools import cache, partial
from typing import Final, NamedTuple

from app.features.assistant.questions.catalog import Catalog
from app.features.assistant.questions.parts import (
    Condition,
    Kind,
    Part,
    Parts,
    UnclearQuestion,
    UnsupportedWords,
    literal,
)
from app.features.assistant.questions.patterns import (
    ELAPSED_TIME,
    READERS,
    Reader,
    error_text,
    read_elapsed_time,
)
from app.features.assistant.questions.spelling import correct_spelling
from app.features.assistant.questions.vocabulary import FUNCTION_WORDS, OBSTACLES, PHRASES, REFUSALS
from engine.timing.time_ranges import spelled_dates

_END: Final = r"(?:(?<![\w])|(?![\w]|[-/.:]\w))"
"""The end of a phrase, which cannot be in the middle of a word or of a job's name."""
_NAME: Final = r"\w+(?:[-./]+\w+)*"
_QUOTED: Final = r"""(?:"([^"]+)"|'(.+?)'(?!\w)|`([^`]+)`)"""
_TEXT: Final = rf"(?:{_QUOTED}|({_NAME}-?))"
_CONTAINING: Final = r"contain(?:s|ing|ed)?|mention(?:s|ing|ed)?|match(?:es|ing)?|say(?:s|ing)|said"
_ERROR: Final = r"(?:error(?: messages?| text)?|message|reason)s?"
_ERROR_LEAD: Final = (
    rf"(?:(?:because of|due to|with|from) (?:an? |the )?)?(?:{_ERROR} (?:was |is |of |that )?)?"
    rf"(?:(?:{_CONTAINING}) )?"
)
_ERROR_TAIL: Final = rf"(?: (?:in (?:the|their|its) )?{_ERROR})?"
_YES_NO: Final = r"(?:did|does|do|has|have|had|is|are|was|were|any)(?= )(?! you\b)"
_BEFORE_NAME: Final = r"\b(?:of|for|about|and|or|than|did|does|has|is|was)(?:n'?t)? $"
_STRAIGHT_QUOTES: Final = str.maketrans("\u2018\u2019\u201c\u201d", "''\"\"")
_NAME_WORDS_MAX: Final = 4
_CORRECTIONS_MAX: Final = 5
_NAME_COLUMNS: Final = ("job_name", "name")
"""The column with a job's name in the history, and in the `jobs` table."""


class _Match(NamedTuple):
    """A way to read the text up to `end`. `read` is None for a function word."""

    end: int
    read: Callable[[], list[Part]] | None


@cache
def _compile(pattern: str) -> re.Pattern[str]:
    return re.compile(f"(?:{pattern}){_END}")


@cache
def _alternatives(pattern: str) -> list[re.Pattern[str]]:
    """Compile each top-level alternative separately, so that the longest one can be chosen."""
    depth, start, alternatives = 0, 0, []
    for index, character in enumerate(f"{pattern}|"):
        depth += (character == "(") - (character == ")")
        if character == "|" and not depth:
            alternatives.append(_compile(pattern[start:index]))
            start = index + 1
    return alternatives


class Scanner:
    """Reads a question from left to right, taking the longest phrase at each position.

    Args:
        question: the question, with words separated by single spaces.
        now: the current time in the user's time zone.
        catalog: the names that exist.

    Attributes:
        corrections: each misspelt word, and the word that was read instead.
    """

    def __init__(self, question: str, now: datetime, catalog: Catalog):
        self._original = question.translate(_STRAIGHT_QUOTES)
        # Letter by letter, so that offsets in both texts are the same.
        self._text = "".join(letter.lower()[0] for letter in self._original)
        self._now = now
        self._catalog = catalog
        self._position = 0
        self._lead: list[str] = []
        self.corrections: list[tuple[str, str]] = []

    def scan(self) -> Parts:
        """Return the question's parts, or raise `UnclearQuestion`."""
        parts: list[Part] = []
        if match := re.match(_YES_NO, self._text):
            parts.append(Part(Kind.YES_NO, text=match[0]))
            self._position = match.end()
        while self._position < len(self._text):
            if self._text[self._position] in " ;.?!:()":
                self._position += 1
                continue
            if possessive := self._match(r"(?<=\w)'s?"):
                self._lead.append("its")
                self._position = possessive.end()
                continue
            self._refuse_ambiguous_name()
            best = max(self._matches(), key=lambda match: match.end, default=None)
            if best is None:
                self._correct_word()
                return self.scan()  # the word may complete an earlier phrase
            text = self._original[self._position : best.end]
            if best.read is None:
                self._lead += text.lower().split()
            else:
                parts += [replace(part, text=text, lead=tuple(self._lead)) for part in best.read()]
                self._lead = []
            self._position = best.end
        return Parts(parts)

    def _match(self, pattern: str) -> re.Match[str] | None:
        return _compile(pattern).match(self._text, self._position)

    def _all_matches(self, pattern: str) -> Iterator[re.Match[str]]:
        for alternative in _alternatives(pattern):
            if match := alternative.match(self._text, self._position):
                yield match

    def _matches(self) -> Iterator[_Match]:
        """Yield the phrases that start here. Of those with the same length, the first wins."""
        for pattern, parts in PHRASES.items():
            for phrase in self._all_matches(pattern):
                yield _Match(phrase.end(), partial(list, parts))
        for pattern, read in READERS.items():
            if match := self._match(pattern):
                yield _Match(match.end(), partial(self._read, read, match))
        if (match := self._match(ELAPSED_TIME)) and self._is_time_without_runs(match[2]):
            yield _Match(match.end(), partial(self._read, read_elapsed_time, match))
        yield from self._jobs()
        yield from self._namespaces_and_nodes()
        for word in self._all_matches(FUNCTION_WORDS):
            yield _Match(word.end(), None)
        yield from self._job_filters()
        yield from self._error_texts()
        for pattern, message in REFUSALS.items():
            if match := self._match(pattern):
                yield _Match(match.end(), partial(_raise, UnclearQuestion(message)))

    def _read(self, read: Reader, match: re.Match[str]) -> list[Part]:
        try:
            return read(match, self._now)
        except (ValueError, OverflowError) as error:
            raise UnclearQuestion(f"there is no run history for the period {match[0]}") from error

    def _is_time_without_runs(self, unit: str) -> bool:
        """Return whether an amount of time follows "has not run", rather than "ran"."""
        negation = r"(?:n'?t|\bnot|\bno|\bwithout) "
        if unit in ("minute", "hour"):  # "did not run for 2 hours" can be about a duration
            negation = r"\bha(?:s|ve)(?:n'?t| (?:\S+ )?not?) "
        clause = re.split(r"\b(?:and|but)\b", self._text[: self._position])[-1]
        return bool(re.search(negation, clause)) and not re.search(rf"runs .*{negation}", clause)

    def _is_vocabulary(self, word: str) -> bool:
        patterns = (FUNCTION_WORDS, *PHRASES, *READERS, *REFUSALS)
        return any(_compile(pattern).fullmatch(word) for pattern in patterns)

    def _refuse_ambiguous_name(self) -> None:
        """Ask about a word such as "hourly" that is also a job's name, where a name can stand."""
        word = self._match(r"\w+")
        if not word or not (jobs := self._catalog.jobs(word[0])):
            return
        if re.search(_BEFORE_NAME, self._text[: self._position]) and self._is_vocabulary(word[0]):
            choices = tuple("/".join(job) for job in jobs[:10])
            raise UnclearQuestion(
                f'is "{word[0]}" the name of a job here? If so, write {" or ".join(choices)}. '
                "If not, use another word",
                choices,
            )

    def _jobs(self) -> Iterator[_Match]:
        """Yield jobs by name, also with spaces for hyphens, in quotes or next to the word "job"."""
        is_after_in = self._lead[-1:] == ["in"]
        for words in range(_NAME_WORDS_MAX):
            match = self._match(
                rf"(?:job (?:named |called )?)?([\"'`]?)({_NAME}(?: {_NAME}){{{words}}})\1(?: job)?"
            )
            if match is None or (is_after_in and match[2] in self._catalog.namespaces):
                continue
            for name in dict.fromkeys(match[2].replace(" ", joint) for joint in "-_"):
                if self._catalog.jobs(name):
                    yield _Match(match.end(), partial(self._job, name))
        if match := self._match(rf"job (?:named |called )?{_QUOTED}"):
            yield _Match(match.end(), partial(self._job, match[1] or match[2] or match[3]))

    def _job(self, reference: str) -> list[Part]:
        jobs = self._catalog.jobs(reference)
        if len(jobs) > 1:
            words = set(re.findall(_NAME, self._text)) - {reference}
            jobs = [job for job in jobs if job[0].lower() in words] or jobs
        if not jobs:
            raise self._catalog.unknown("job", reference)
        if len(jobs) > 1:
            choices = tuple("/".join(job) for job in jobs[:10])
            raise UnclearQuestion(f"which job do you mean: {' or '.join(choices)}?", choices)
        ((namespace, name),) = jobs
        prefix = ""
        if len(self._catalog.jobs(name.lower())) > 1:
            prefix = f"namespace = {literal(namespace)} AND "
        sql, jobs_sql = (f"{prefix}{column} = {literal(name)}" for column in _NAME_COLUMNS)
        if (namespace, name) in self._catalog.past_jobs:  # the job may have another name now
            sql = f"(({sql}) OR job_id IN (SELECT job_id FROM runs WHERE {sql}))"  # noqa: S608  # literals are quoted
        for_jobs = Condition("job", jobs_sql, f"named {namespace}/{name}")
        condition = Condition("job", sql, f"of {namespace}/{name}", for_jobs=for_jobs)
        return [Part(Kind.SCOPE, "job", condition)]

    def _namespaces_and_nodes(self) -> Iterator[_Match]:
        known = {"namespace": self._catalog.namespaces, "node": self._catalog.nodes}
        for noun, names in known.items():
            for pattern in (rf"{noun}s? ", ""):
                match = self._match(rf"{pattern}([\"'`]?)({_NAME}(?::{_NAME})?)\1(?: {noun}s?)?")
                if match and match[2] in names:
                    yield _Match(match.end(), partial(_location, noun, names[match[2]]))
                elif (
                    match
                    and {"in", "on"} & set(self._lead)
                    and noun in match[0].split()
                    and not self._is_vocabulary(match[2])
                ):
                    error = self._catalog.unknown(noun, match[2])
                    yield _Match(match.end(), partial(_raise, error))

    def _job_filters(self) -> Iterator[_Match]:
        """Yield filters on a job's tags or on a part of its name."""
        if match := self._match(rf"(?:tagged(?: with| as)?|tag) ({_NAME})(?: ?[:=] ?({_NAME}))?"):
            key, value = (self._original[slice(*match.span(group))] for group in (1, 2))
            tag = f"(tags->>{literal(key)})"
            sql = f"coalesce({tag}, '') = {literal(value)}" if value else f"{tag} IS NOT NULL"
            words = f"tagged {key}{'=' * bool(value)}{value}"
            part = _job_filter("tag", Condition(f"tag {key}", sql, words), sql)
            yield _Match(match.end(), lambda: [part])
        for function, words, pattern in (
            ("starts_with", "starts with", rf"(?:start|begin)(?:s|n?ing)? with {_TEXT}"),
            ("ends_with", "ends with", rf"(?:names? end(?:s|ing)?|ending) (?:with|in) {_TEXT}"),
            ("contains", "contains", rf"names? (?:{_CONTAINING}) {_TEXT}"),
            ("contains", "contains", rf"{_TEXT} in (?:the|their|its) names?"),
            ("contains", "contains", rf"(?<=jobs )(?:containing|matching) {_TEXT}"),
        ):
            if match := self._match(pattern):
                text = next(filter(None, match.groups()))
                sql, jobs_sql = (
                    f"{function}(lower({column}), {literal(text)})" for column in _NAME_COLUMNS
                )
                test = _job_filter(
                    "name", Condition("name", jobs_sql, f'whose name {words} "{text}"'), sql
                )
                yield _Match(match.end(), partial(list, [test]))

    def _error_texts(self) -> Iterator[_Match]:
        """Yield quoted text, and unquoted words that occur in the error of some run."""
        if match := self._match(_ERROR_LEAD + _QUOTED + _ERROR_TAIL):
            group = next(group for group in (1, 2, 3) if match[group])
            text = self._original[slice(*match.span(group))]
            is_marked = match.end() - match.start() > len(text) + 2
            if is_marked or self._catalog.has_error(text.lower()):  # else it may be a job's name
                yield _Match(match.end(), partial(list, [error_text(text)]))
        for words in range(2 * _NAME_WORDS_MAX):
            match = self._match(
                rf"({_ERROR_LEAD})({_NAME}(?:,? {_NAME}){{{words}}})({_ERROR_TAIL})"
            )
            if not (match and (match[1] or match[3]) and self._catalog.has_error(match[2])):
                continue
            if not all(
                self._is_vocabulary(word) or self._catalog.jobs(word) for word in match[2].split()
            ):
                yield _Match(match.end(), partial(list, [error_text(match[2])]))

    def _correct_word(self) -> None:
        """Correct the unknown word that starts here and go back to the start, or raise an error."""
        for pattern, message in OBSTACLES.items():
            if match := self._match(pattern):
                raise UnsupportedWords(message.format(*match.groups()))
        start = self._position
        word = self._original[start:].split()[0].rstrip("?!.,;").removesuffix("'s")
        error, correction = self._unknown_word(word), correct_spelling(word.lower())
        if not correction or error.choices or len(self.corrections) == _CORRECTIONS_MAX:
            raise error
        self.corrections.append((word, correction))
        self._original, self._text = (
            text[:start] + correction + text[start + len(word) :]
            for text in (self._original, self._text)
        )
        self._position, self._lead = 0, []

    def _unknown_word(self, word: str) -> UnclearQuestion:
        name = word.strip("\"'`").lower()
        numeric = self._match(rf"(?:(?:since|after|before|until|between) )?({_NAME})")
        if numeric and (dates := spelled_dates(numeric[1])):
            written = " or ".join(f'"{date}"' for date in dates)
            return UnclearQuestion(f'which day is "{numeric[1]}"? Write {written}', dates)
        error = self._catalog.unknown("job", name)
        if (quoted := self._match(_QUOTED)) and not error.choices:
            return UnsupportedWords(
                f"there is no job or known error {quoted[0]}; to look for that text in errors, "
                f"write: an error containing {quoted[0]}"
            )
        is_called_job = (
            self._text[: self._position].endswith(" job ") and "of" in self._text.split()
        )
        if re.fullmatch(r"\w+(?:[-_./]\w+)+", name) or error.choices or is_called_job:
            return error
        return UnsupportedWords(
            f'what does "{word}" mean here? There is no job with that name. '
            "Leave it out or, if it is the text of an error, write: "
            f'an error containing "{name}"'
        )


def _job_filter(value: str, for_jobs: Condition, sql: str) -> Part:
    """Return a filter on jobs. `sql` is the same test for the history."""
    condition = Condition(for_jobs.column, sql, f"of jobs {for_jobs.words}", for_jobs=for_jobs)
    return Part(Kind.SCOPE, value, condition)


def _location(noun: str, name: str) -> list[Part]:
    if noun == "node":
        condition = Condition(noun, f"node_id = {literal(name)}", f"on node {name}")
    else:
        condition = Condition(noun, f"namespace = {literal(name)}", f"in namespace {name}")
        condition = condition._replace(for_jobs=condition)
    return [Part(Kind.SCOPE, noun, condition)]


def _raise(error: UnclearQuestion) -> list[Part]:
    raise error
