"""Decides where a person's name is erased, for the replicated state and the history alike.

The decision depends on the name of a field or column, and one that is not listed here is erased
too. A name may be an ordinary word, so it is only replaced where it can mean the person.
"""

from __future__ import annotations

import dataclasses
import re
from collections.abc import Sequence
from enum import Enum
from typing import Any, Final

import msgspec

from engine.model.resource import Resource
from engine.model.runs.redaction import Replacer

PEOPLE: Final = frozenset({"by", "actor", "initiator", "owner", "approvers", "members", "people"})
"""Fields that hold names of people, in addition to every field that ends in `_by`."""
PROSE: Final = frozenset({"comment", "note", "text", "message", "output"})
"""Free-text fields, in which an erased name is replaced wherever it is a whole word."""
LOG_TEXT: Final = frozenset({"log", "cause_line", "warnings"})
"""The fields of output in which erasures below log format level 7 replace the name everywhere."""
OUTPUT: Final = frozenset(
    {"response", "trace", "warnings", "output", "outputs", "upstream", "metric", "evidence"}
)
"""Fields with what runs wrote. A word there may mean anything, so only a `Redaction` changes it."""
CAUSES: Final = frozenset({"error", "cause", "cause_line", "failure_cause"})
"""Fields that hold either what a run wrote, or a sentence of Chronos that may name a person."""
_BEFORE_WORD: Final = r"\x1b\[[0-9;]*[mK]|\\[nrt]|%[0-9A-Fa-f]{2}|(?<!\w)"
"""The text before a word in output: a color code, an escape, or anything but a letter."""
DEFINITIONS: Final = frozenset({"config", "body"})
"""Fields with documents that can be applied again.

Only their fields that name people are erased.
"""
PRESERVED_FIELDS: Final = frozenset(
    {
        *("spec", "template", "sql", "sealed", "change", "inputs", "values", "outputs"),
        *("tags", "headers", "env"),
    }
)
"""Fields that define the requests of jobs. They are never erased, since that could break jobs."""
IDENTIFIERS: Final = frozenset(
    {
        *("name", "namespace", "job_name", "node_id", "step", "trigger", "subscription", "key"),
        *("kind", "type", "source", "event_id", "status", "state", "outcome", "change", "method"),
        *("message", "detector", "signal", "unit", "fields", "tags", "cause"),
    }
)
"""History columns that identify something other than a person, and are not erased."""
NOT_ERASED: Final = (
    "backups, retention archives, written reports, downloaded exports and server logs",
    "the working folders of jobs",
    "the Raft log on each node, until it is compacted",
    (
        "the name itself in the replicated state for 30 days, so that nodes that are down erase "
        "it, and for as long as held runs remain to be erased"
    ),
    "responses to recent requests and the recent events in memory, until newer ones replace them",
    (
        "cold storage, for about two hours after the leader has rewritten it, or while it is "
        "disabled"
    ),
    "unused disk space, including that inside the history file, until it is overwritten",
    "definitions of jobs and resources, such as names, descriptions, tags and requests",
    "the output of held runs, and of runs in other namespaces or that were not chosen",
    "the output of the other runs, until they have ended and each node has rewritten its copy",
    "inputs of runs, open drafts, request bins, and other mentions in events",
    "refused calls of the last hour that other nodes had not recorded yet: erase again later",
    "messages that were already sent, and other regions or clusters: erase the person there too",
)
"""The locations from which an erasure does not remove a person's name."""


def names_people(field: str) -> bool:
    """Return whether a field or column holds names of people."""
    return field in PEOPLE or field.endswith("_by")


def name_replacer(names: Sequence[str], pseudonym: str) -> Replacer:
    r"""Return what replaces names in output where they are words, also in paths and addresses.

    Letter case matters, except in an email address.

    >>> replacer = name_replacer(["ann", "b@x.org"], "P")
    >>> replacer.replace("\x1b[Kann a\\nann %2Fann B%40X.org Ann anna")
    '\x1b[KP a\\nP %2FP P Ann anna'
    """
    choices = "|".join(map(_name_pattern, sorted(names, key=len, reverse=True)))
    word = re.compile(rf"({_BEFORE_WORD})(?:{choices})(?!\w)")
    literals = [part for name in names for part in (("@", "%40") if "@" in name else (name,))]

    def find(text: str) -> list[tuple[int, int]]:
        if not any(literal in text for literal in literals):
            return []
        return [(match.end(1), match.end()) for match in word.finditer(text)]

    return Replacer(find, pseudonym, literals)


def _name_pattern(name: str) -> str:
    pattern = re.escape(name)
    return f"(?i:{pattern.replace('@', '(?:@|%40)')})" if "@" in name else pattern


class Eraser:
    """Replaces a person's name with a pseudonym in nested values.

    >>> eraser = Eraser("ann", "per_1")
    >>> eraser.erase({"by": "ann", "job": "ann", "reason": "paused by ann", "note": "ask ann."})
    {'by': 'per_1', 'job': 'ann', 'reason': 'paused by per_1', 'note': 'ask per_1.'}
    >>> eraser.erase("@ann, not anna, key:ann, shop/ann or ann@example.com", "note")
    '@per_1, not anna, key:ann, shop/ann or ann@example.com'
    >>> eraser.erase("user:ann in /home/ann, not anna", "log")
    'user:per_1 in /home/per_1, not anna'
    >>> eraser = Eraser("ann", "per_1", spares_output=True)
    >>> eraser.erase({"output": "ann", "error": "sort by ann", "cause": "cancelled by ann"})
    {'output': 'ann', 'error': 'sort by ann', 'cause': 'cancelled by per_1'}
    """

    def __init__(self, name: str, person: str, *, spares_output: bool = False):
        self.name = name
        self.person = person
        self.spares_output = spares_output
        self.escaped = msgspec.json.encode(name)[1:-1]
        word = rf"{re.escape(name)}(?![\w@/-]|[.:]\w)"
        self._word = re.compile(rf"(?<![\w./-])(?<!\w[@:]){word}")
        self._log_word = re.compile(rf"(\x1b\[[0-9;]*m|(?<!\w)){re.escape(name)}(?!\w)")
        # Matches the phrases with which Chronos names people in reasons and errors.
        self._phrase = re.compile(
            rf"(?:(?<=\bby )|(?<=\bowner )){word}|(?<!\S){word}(?= did not approve)"
        )
        self._cause_phrase = re.compile(
            rf"\b((?:cancelled|paused|disabled|deleted) by |its owner ){word}"
            rf"|(?<!\S){word}(?= did not approve)"
        )

    def is_mentioned(self, text: str) -> bool:
        """Return whether the person's name appears as a whole word in a text."""
        return self._word.search(text) is not None

    def erase[T](self, value: T, field: str = "", *, is_definition: bool = False) -> T:
        """Return a copy of a value with the name erased, or the same object if nothing changes."""
        result: Any = value
        if self.spares_output and field in OUTPUT:
            return value
        if field in PRESERVED_FIELDS or isinstance(
            value, Enum | int | float | msgspec.UnsetType | None
        ):
            return value
        if isinstance(value, str):
            result = self._text(value, field, is_definition)
        elif isinstance(value, dict) or self.escaped in msgspec.json.encode(value):
            result = self._container(value, field, is_definition or field in DEFINITIONS)
        return value if result == value else result

    def _text(self, text: str, field: str, is_definition: bool) -> str:
        if self.name not in text:
            return text
        if names_people(field):
            return self.person if text == self.name else text
        if is_definition:
            return text
        if self.spares_output and field in CAUSES:
            return self._cause_phrase.sub(lambda match: (match[1] or "") + self.person, text)
        if field in LOG_TEXT:
            return self._log_word.sub(lambda match: match[1] + self.person, text)
        return (self._word if field in PROSE else self._phrase).sub(self.person, text)

    def _container(self, value: Any, field: str, is_definition: bool) -> Any:
        def erase(part: Any, name: str) -> Any:
            return self.erase(part, name, is_definition=is_definition)

        if isinstance(value, dict):
            if field == "members":  # a team maps people to their roles
                return {erase(key, field): part for key, part in value.items()}
            # a namespace's owner is a team
            preserved_key = "owner" if value.get("kind") == "namespace" else None
            return {
                key: part if key == preserved_key else erase(part, _field_of(field, key, part))
                for key, part in value.items()
            }
        if type(value) in (list, tuple):
            return type(value)(erase(part, field) for part in value)
        if isinstance(value, msgspec.Struct):
            parts = {name: erase(getattr(value, name), name) for name in value.__struct_fields__}
            if isinstance(value, Resource) and value.kind == "namespace":
                del parts["body"]
            return msgspec.structs.replace(value, **parts)
        if dataclasses.is_dataclass(value) and not isinstance(value, type):
            names = [member.name for member in dataclasses.fields(value)]
            return dataclasses.replace(value, **{n: erase(getattr(value, n), n) for n in names})
        if hasattr(value, "_fields"):
            return type(value)(*map(erase, value, value._fields, strict=False))
        return value


def _field_of(parent: str, key: object, value: object) -> str:
    """Return the field name that decides how a person's name is erased from a map entry."""
    if parent in ("set_by", "log"):  # they map names to people, or to what a command reported
        return parent
    # The keys of a document are field names. Those of a map of records are chosen by users.
    return str(key) if isinstance(value, str | dict | list | tuple) else ""
