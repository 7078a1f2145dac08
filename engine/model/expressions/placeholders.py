"""Converts `:name` parameters in SQL to a driver's placeholders, so values are sent separately.

Only known names are parameters. Any other colon is left unchanged, as is everything inside string
literals, quoted identifiers and comments.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterator
from typing import Final, NamedTuple

NAME: Final = r"[A-Za-z_][A-Za-z0-9_]*"
_PARAMETER: Final = rf"(?<![\w:\]]):(?P<name>{NAME})"
# Each alternative is greedy and cannot fail later, so unterminated strings cause no backtracking.
_POSTGRESQL: Final = re.compile(
    r"(?<!\w)[eE]'(?:[^'\\]|\\.|'')*'?"
    r"|'(?:[^']|'')*'?"
    r'|"[^"]*"?'
    r"|--[^\n]*"
    r"|(?P<comment>/\*)"
    rf"|(?P<quote>(?<![\w$])\$(?:{NAME})?\$)"
    rf"|{_PARAMETER}",
    re.DOTALL,
)
_MYSQL: Final = re.compile(
    r"'(?:[^'\\]|\\.|'')*'?"
    r'|"(?:[^"\\]|\\.|"")*"?'
    r"|`[^`]*`?"
    r"|--(?=\s|\Z)[^\n]*"
    r"|\#[^\n]*"
    r"|(?P<comment>/\*)"
    r"|(?P<quote>(?!))"
    rf"|{_PARAMETER}",
    re.DOTALL,
)
_COMMENT_DELIMITER: Final = re.compile(r"/\*|\*/")
_FIRST_TOKEN: Final = re.compile(r"--[^\n]*|(?P<comment>/\*)|(?P<word>\w+)")


class PositionalStatement(NamedTuple):
    """A SQL statement with positional placeholders, and the names of its values in order."""

    text: str
    names: tuple[str, ...]


def for_postgresql(statement: str, parameters: Container[str]) -> PositionalStatement:
    """Replace `:name` parameters with PostgreSQL's `$1`, `$2`, ..., one for each name.

    >>> for_postgresql("SELECT :day::date, ':day', :day + :n", {"day", "n"})
    PositionalStatement(text="SELECT $1::date, ':day', $1 + $2", names=('day', 'n'))
    """
    pieces, occurrences = _split_at_parameters(statement, parameters, _POSTGRESQL)
    names = tuple(dict.fromkeys(occurrences))
    marks = {name: f"${number}" for number, name in enumerate(names, 1)}
    return PositionalStatement(
        _join_with_markers(pieces, [marks[name] for name in occurrences]), names
    )


def for_mysql(statement: str, parameters: Container[str]) -> PositionalStatement:
    """Replace each occurrence of a `:name` parameter with MySQL's `?`.

    >>> for_mysql("SELECT :day, 'it''s :day' -- :day", {"day"})
    PositionalStatement(text="SELECT ?, 'it''s :day' -- :day", names=('day',))
    """
    pieces, occurrences = _split_at_parameters(statement, parameters, _MYSQL)
    return PositionalStatement(
        _join_with_markers(pieces, ["?"] * len(occurrences)), tuple(occurrences)
    )


def first_keyword(statement: str) -> str:
    """Return the first word of a SQL statement, in upper case.

    >>> first_keyword("/* every /* other */ night */ call clean_up()")
    'CALL'
    """
    position = 0
    while (match := _FIRST_TOKEN.search(statement, position)) and not match["word"]:
        position = match.end()
        if match["comment"]:
            position = _after_comment(statement, position, nests=True)
    return match["word"].upper() if match else ""


def has_several_statements(text: str) -> bool:
    """Return whether both databases would read SQL text as more than one statement.

    >>> has_several_statements("BEGIN; DELETE FROM t; COMMIT;")
    True
    >>> single = ["SELECT ';'; -- a", "DO $$ BEGIN a; END $$", "BEGIN NOT ATOMIC DO 1; END"]
    >>> any(map(has_several_statements, single))
    False
    """
    for tokens in (_POSTGRESQL, _MYSQL):
        pieces, position = [], 0
        for match, end in _tokens_in(text, tokens):
            pieces.append(text[position : match.start()])
            position = end
        code = " ".join([*pieces, text[position:]]).strip("; \t\r\n")
        # A compound statement or a rule has semicolons of its own.
        if ";" not in code or re.search(r"(?i);\s*END\b|\bRULE\b", code):
            return False
    return True


def _join_with_markers(pieces: list[str], marks: list[str]) -> str:
    return "".join(f"{mark}{piece}" for mark, piece in zip(["", *marks], pieces, strict=True))


def _split_at_parameters(
    statement: str, parameters: Container[str], tokens: re.Pattern[str]
) -> tuple[list[str], list[str]]:
    """Return the SQL fragments around a statement's parameters, and the parameters' names."""
    pieces, names = [], []
    since = 0
    for match, end in _tokens_in(statement, tokens):
        if (name := match["name"]) and name in parameters:
            pieces.append(statement[since : match.start()])
            names.append(name)
            since = end
    return [*pieces, statement[since:]], names


def _tokens_in(statement: str, tokens: re.Pattern[str]) -> Iterator[tuple[re.Match[str], int]]:
    """Yield the start of each quotation, comment and parameter, with the position of its end."""
    position = 0
    while match := tokens.search(statement, position):
        position = match.end()
        if match["comment"]:
            position = _after_comment(statement, position, nests=tokens is _POSTGRESQL)
        elif quote := match["quote"]:
            end = statement.find(quote, position)
            position = end + len(quote) if end >= 0 else len(statement)
        yield match, position


def _after_comment(statement: str, position: int, *, nests: bool) -> int:
    depth = 1
    while depth and (edge := _COMMENT_DELIMITER.search(statement, position)):
        position = edge.end()
        if edge[0] == "*/":
            depth -= 1
        elif nests:
            depth += 1
    return len(statement) if depth else position
