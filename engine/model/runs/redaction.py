"""The replacement of a text in what finished runs wrote: a secret, or an erased person's name."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final, NamedTuple

from msgspec import field

from engine.core.ids import ExecutionId, Instant
from engine.core.value import Value
from engine.model.credentials.redaction import HIDDEN

EXAMPLE_CONTEXT: Final = 60
"""The characters that an example shows on each side of a replacement."""


class Redaction(Value, frozen=True, kw_only=True):
    """A text that every node replaces in the output of some runs.

    Attributes:
        runs: the runs, each with its number of attempts.
        since_us: no row of these runs was recorded earlier.
        sealed: the text, encrypted.
        pseudonym: if set, the text is a JSON list of names, which this replaces as whole words.
        is_automatic: if set, the text is a JSON list of passwords, and no file is deleted.
        withheld: the files of the runs that readers no longer get, by hash, each with the reason.
        index: the log entry that recorded it, at the time `at`.
    """

    runs: dict[ExecutionId, int]
    since_us: Instant
    sealed: str
    pseudonym: str = ""
    is_automatic: bool = False
    withheld: dict[str, str] = field(default_factory=dict)
    index: int = 0
    at: Instant = 0


class ErasureScope(Value, frozen=True, kw_only=True):
    """The runs whose output an erasure changes, unless the caller chooses them.

    The erasure removes the records that this is derived from, so it is stored for a repeated one.

    Attributes:
        namespaces: those in which the person acted or had a role.
        keys: the names of the person's deleted API keys.
        has_held_runs: whether a legal hold kept runs unchanged. If so, the scope does not expire.
        at: the time of the latest erasure.
    """

    namespaces: tuple[str, ...] = ()
    keys: tuple[str, ...] = ()
    has_held_runs: bool = False
    at: Instant = 0


class Replacer(NamedTuple):
    """Replaces the spans that `find` returns, which are sorted and do not overlap.

    If there are `literals`, every match contains one of them, so SQL can skip other rows.
    With `deletes_unsearchable`, a file that cannot be searched counts as having the text. With
    `spares_files`, no file is searched or deleted.

    >>> replacer = Replacer(lambda text: [(4, 7)], "***")
    >>> replacer.replace("one two three")
    'one *** three'
    """

    find: Callable[[str], Sequence[tuple[int, int]]]
    replacement: str
    literals: Sequence[str] = ()
    deletes_unsearchable: bool = False
    spares_files: bool = False

    def replace(self, text: str) -> str:
        parts, position = [], 0
        for start, end in self.find(text):
            parts.append(text[position:start])
            position = end
        return self.replacement.join([*parts, text[position:]])

    def for_data(self) -> Replacer:
        """Return the replacer for the values of outputs. A dependent refuses those with `***`."""
        return self._replace(replacement=HIDDEN)

    def example(self, text: str) -> str:
        """Return the first line that changes as it will read, or "" if none does."""
        if not (spans := self.find(text)):
            return ""
        start, replaced = spans[0][0], self.replace(text)
        before = replaced[max(0, start - EXAMPLE_CONTEXT) : start]
        after = replaced[start : start + len(self.replacement) + EXAMPLE_CONTEXT]
        return before.rpartition("\n")[2] + after.partition("\n")[0]
