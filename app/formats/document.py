"""Strict parsing of YAML and JSON, and writing of readable YAML.

Input that would be silently misread is rejected with its line number, such as a duplicate key or an
alias that expands without limit. Anything that is not a number, a boolean or null stays a string:
dates, `12:30`, `0123`, `NO` and all keys. Spellings such as `no`, `007` and `1.10` are refused
where they may be text; see `ambiguous_values`.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import cache, partial
from typing import Any, Final, cast

import yaml
from yaml.composer import Composer, ComposerError
from yaml.constructor import SafeConstructor
from yaml.nodes import CollectionNode, MappingNode, Node, ScalarNode
from yaml.parser import Parser
from yaml.reader import Reader
from yaml.resolver import Resolver
from yaml.scanner import Scanner

from app.formats.ambiguous_values import AmbiguousValue, ambiguous_values
from app.formats.json_keys import reject_duplicate_keys
from app.formats.text import format_size_limit, lines
from app.formats.text_fields import keep_as_text
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

try:
    from yaml.cyaml import CParser  # type: ignore[attr-defined]  # missing from the stubs
except ImportError:  # PyYAML without libyaml, which is ten times slower

    class CParser(Reader, Scanner, Parser):  # type: ignore[no-redef]
        """Pure-Python fallback for the libyaml parser."""

        def __init__(self, text: str):
            Reader.__init__(self, text)
            Scanner.__init__(self)
            Parser.__init__(self)


AMBIGUOUS_VALUES_REPORTED_MAX: Final = 20

_TAG: Final = "tag:yaml.org,2002:"
_MISREAD: Final = re.compile(r"[-+]?0+[1-7][0-7_]+|.*:.*", re.DOTALL)
"""Values that YAML 1.1 reads as unintended numbers: 0123 as 83, and 12:30 as 750."""

_TEXT: Final = re.compile(r"NO|ON|\+.*|-?\.(?:inf|Inf|INF|nan|NaN|NAN)")
"""Values that stay strings, although YAML 1.1 would convert them.

These are NO (Norway) and ON (Ontario), which would be booleans; country calling codes, which would
lose their plus sign; and numbers that JSON cannot represent.
"""

_TYPOGRAPHIC_QUOTES: Final = re.compile(r"[“„‟«].*[”“»]|[‘‚‛].*[’‘]", re.DOTALL)
_PROSE: Final = frozenset({"title", "description", "documentation", "changes"})
"""Keys whose values may be in typographic quotes.

Elsewhere such quotes are probably plain quotes that a chat program has converted.
"""

_COMMAND_KEYS: Final = ("command", "run")
_WRAPPED_LENGTH: Final = 80
"""A line of this length was wrapped on purpose, as in an export."""
_SHELL_TEST: Final = re.compile(r"\b(?:command|run): +\[\[? ")
_BLANKS: Final = re.compile(r"[ \t\r\n]*")
_SURROGATE_ESCAPE: Final = re.compile(r"\\u[dD][89a-fA-F]")
_BEGINS_JSON: Final = re.compile(r"""\s*(?:\{\s*(?:"|\})|\[\s*[\[{"\]])""")
_COMMENT: Final = re.compile(r"\s*(?://|/\*)")
_NO_COMMENT: Final = "leave out comments with // or /* */; in YAML, comments start with #"
_BACKSLASH: Final = r"write \\ for a backslash, as in C:\\jobs"
_HINTS: Final = (
    ("@", 'quote text that begins with @, such as schedule: "@daily"'),
    ("%", "quote text that begins with %"),
    ("`", "quote text that begins with `, and leave out lines of ```"),
    ("\t", "indent with spaces, not with tabs"),
)
_REASONS: Final = (
    ("appears twice", "remove one of the duplicates"),
    ("typographic", 'write "text", or "“text”" if the quotes are part of the value'),
    ("alias", "repeat the value instead of using an alias"),
    ("escape", _BACKSLASH),
    ("unhashable", 'quote a placeholder: url: "{{url}}"'),
    ("alphabetic or numeric", 'quote text that begins with *, such as schedule: "*/5 * * * *"'),
    ("end of stream", "close all quotes and brackets"),
    ("mapping values", "align the keys of one object at the same indentation"),
    ("constructor", "use only plain text, numbers, lists and objects"),
)


class AmbiguousValuesError(InvalidDocument):
    """Raised for unquoted values that YAML would change, such as `007` or a command's `!`."""


class _AmbiguousYamlError(ComposerError):
    """Raised for valid YAML that would be silently misread."""

    def __init__(self, reason: str, mark: Any):
        super().__init__(None, None, reason, mark)


class _Loader(Composer, CParser, SafeConstructor, Resolver):
    """Safe YAML loader, based on libyaml, that rejects or avoids YAML's common pitfalls."""

    allows_aliases = True
    is_lenient = False

    def __init__(
        self,
        text: str,
        field: str = "",
        found: list[AmbiguousValue] | None = None,
        text_fields: Collection[str] = (),
        changed_commands: list[Problem] | None = None,
    ):
        """Create a loader that adds to `found` and `changed_commands`, if they are given."""
        CParser.__init__(self, text)
        Composer.__init__(self)
        SafeConstructor.__init__(self)
        Resolver.__init__(self)
        self._sizes: dict[int, int] = {}  # keyed by id(); all nodes live as long as the loader
        self._copies = 0
        self._field = field
        self._found = found
        self._text_fields = text_fields
        self._changed_commands = changed_commands
        self._lines = cache(text.splitlines)

    def construct_document(self, node: Node) -> Any:
        """Build a document's value, and note its ambiguous values."""
        if self._text_fields:
            keep_as_text(node, self._text_fields)
        document = super().construct_document(node)
        if self._found is not None:  # by now, merge keys (<<) have been resolved
            self._found += ambiguous_values(node, self._field)
        return document

    def resolve(self, kind: Any, value: Any, implicit: Any) -> str:
        """Return a value's YAML tag, treating values that YAML 1.1 would misread as strings."""
        tag: str = super().resolve(kind, value, implicit)
        is_text = (
            tag == f"{_TAG}timestamp"
            or (tag in (f"{_TAG}int", f"{_TAG}float") and _MISREAD.fullmatch(value))
            or (isinstance(value, str) and _TEXT.fullmatch(value) and not self.is_lenient)
        )
        return f"{_TAG}str" if is_text else tag

    def compose_node(self, parent: Node | None, index: Any) -> Node:
        """Compose the next YAML node, limiting alias expansion before any value is built."""
        event = self.peek_event()
        is_alias, mark = isinstance(event, yaml.events.AliasEvent), event and event.start_mark
        if is_alias and not self.allows_aliases:
            raise _AmbiguousYamlError("an alias is not allowed", mark)
        # YAML can change a command that is not quoted, for example by cutting it at a #.
        is_command = isinstance(index, ScalarNode) and index.value in _COMMAND_KEYS
        if is_command and self._changed_commands is not None:
            self._changed_commands += _command_changes(event, self._lines)
        node = super().compose_node(parent, index)
        if not is_alias:
            self._sizes[id(node)] = 1 + sum(map(self._size, _child_nodes(node)))
            return node
        # A node's size is known only once it is complete, so this alias is inside its own anchor.
        if id(node) not in self._sizes:
            raise _AmbiguousYamlError("the value of an alias contains itself", mark)
        self._copies += self._sizes[id(node)]
        if self._copies > limits.YAML_ALIASES.maximum:
            reason = f"an alias expands to more than {limits.YAML_ALIASES.maximum} values"
            raise _AmbiguousYamlError(reason, mark)
        return node

    def _size(self, node: Node) -> int:
        return self._sizes.get(id(node), 1)

    def compose_mapping_node(self, anchor: Any) -> MappingNode:
        """Compose a YAML mapping, making its keys strings and rejecting duplicates."""
        node = super().compose_mapping_node(anchor)
        keys = set()
        for index, (key, value) in enumerate(node.value):
            if not isinstance(key, ScalarNode):
                continue
            if key.value in keys:
                reason = f"the key {key.value!r} appears twice"
                raise _AmbiguousYamlError(reason, key.start_mark)
            keys.add(key.value)
            if not self.is_lenient and key.value not in _PROSE and _has_typographic_quotes(value):
                reason = f"the value of {key.value!r} is in typographic quotes"
                raise _AmbiguousYamlError(reason, value.start_mark)
            if key.tag not in (f"{_TAG}str", f"{_TAG}merge"):
                text = ScalarNode(f"{_TAG}str", key.value, key.start_mark, key.end_mark)
                node.value[index] = (text, value)
        return node


class _NoAliasLoader(_Loader):
    """Strict YAML loader that also rejects aliases."""

    allows_aliases = False


class _LenientLoader(_NoAliasLoader):
    """YAML loader for stored texts that were accepted before the stricter rules existed."""

    is_lenient = True


def _command_changes(event: Any, lines: Callable[[], list[str]]) -> Iterator[Problem]:
    """Yield how YAML changes a shell command. The field of each problem is its line number."""
    if not isinstance(event, yaml.events.ScalarEvent):
        return
    start, end = cast(Any, event.start_mark), cast(Any, event.end_mark)
    if event.tag == "!":
        reason = f"YAML would drop the ! before the command, and run: {event.value[:60]}"
        yield Problem(str(start.line + 1), reason, "put the whole command in quotes")
    elif not event.style and end.line > start.line:
        if all(len(line) >= _WRAPPED_LENGTH for line in lines()[start.line : end.line]):
            return
        reason = f"YAML would join the lines of the command, and run: {event.value[:60]}"
        hint = "write | after the colon to keep the lines, or > to join them"
        yield Problem(str(start.line + 1), reason, hint)


def _has_typographic_quotes(node: Node) -> bool:
    is_bare = isinstance(node, ScalarNode) and not node.style
    return is_bare and _TYPOGRAPHIC_QUOTES.fullmatch(node.value) is not None


def _child_nodes(node: Node) -> list[Node]:
    if isinstance(node, MappingNode):
        return [child for pair in node.value for child in pair]
    return node.value if isinstance(node, CollectionNode) else []


def parse(
    text: str,
    name: str,
    *,
    aliases: bool = True,
    bytes_max: int = 0,
    is_kept: bool = False,
    allow_ambiguous: bool = False,
    field: str = "",
    text_fields: Collection[str] = (),
) -> list[Any]:
    r"""Parse a YAML or JSON text, and return its non-empty documents in order.

    >>> parse("at: 12:30\non: 010", "x"), parse('{"a": 1} {"a": 2}', "x")
    ([{'at': '12:30', 'on': '010'}], [{'a': 1}, {'a': 2}])

    Args:
        text: the decoded text.
        name: the file name to use in error messages.
        aliases: whether YAML aliases are allowed.
        bytes_max: the maximum size in bytes, or 0 for no limit.
        is_kept: whether the text was accepted earlier, so that newer input rules do not apply.
        allow_ambiguous: whether to read `no`, `007` and the like as YAML does in every field. Use
            it for other systems' formats, which have their own rules.
        field: the name of the field, if the text is the value of a single field.
        text_fields: the YAML fields whose values stay as they are written; see `keep_as_text`.

    Raises:
        AmbiguousValuesError: YAML would retype values of a free-form field, or change a command.
        InvalidDocument: the text is too long, or is neither YAML nor JSON. It has one problem, with
            the line number.
    """
    if bytes_max and len(text.encode("utf-8", "replace")) > bytes_max:
        raise InvalidDocument(
            [Problem(name, f"is longer than {format_size_limit(bytes_max)}", "shorten it")]
        )
    loader = _LenientLoader if is_kept else _Loader if aliases else _NoAliasLoader
    found: list[AmbiguousValue] = []
    changed_commands: list[Problem] = []
    is_checked = not (is_kept or allow_ambiguous)
    documents = _json_or_yaml(
        text,
        name,
        partial(
            loader,
            field=field,
            found=found if is_checked else None,
            text_fields=text_fields,
            changed_commands=changed_commands if is_checked else None,
        ),
    )
    problems = [
        *(_ambiguity_problem(value, name) for value in found),
        *(replace(problem, field=f"{name}:{problem.field}") for problem in changed_commands),
    ]
    if problems:
        raise AmbiguousValuesError(problems[:AMBIGUOUS_VALUES_REPORTED_MAX])
    return documents


def _ambiguity_problem(value: AmbiguousValue, name: str) -> Problem:
    written = value.node.value[:60]
    return Problem(
        f"{name}:{value.node.start_mark.line + 1}",
        f"the unquoted value {written} would be read as {value.explicit[:60]}",
        f'put it in quotes if it is text, as "{written}", or write {value.explicit[:60]}',
    )


def with_explicit_values(text: str) -> str:
    """Respell the refused values in a stored YAML text as what they have always meant.

    >>> with_explicit_values("{inputs: {dry: no}, default: 007} # mine")
    '{inputs: {dry: no}, default: 7} # mine'

    Raises:
        InvalidDocument: the text is not YAML.
    """
    found: list[AmbiguousValue] = []
    _json_or_yaml(text, "text", partial(_Loader, found=found))
    replacements = [(node.end_mark.index, node.value, explicit) for node, explicit in found]
    return _with_replacements(text, replacements)


def with_quoted_text(text: str) -> str:
    """Quote the values of a valid YAML text that `parse` would retype if `is_kept` were set.

    >>> with_quoted_text("country: NO # mine")
    'country: "NO" # mine'
    """
    if parse(text, "text", is_kept=True) == parse(text, "text"):
        return text
    replacements = [
        (token.end_mark.index, token.value, f'"{token.value}"')
        for token in yaml.scan(text, Loader=yaml.SafeLoader)
        if isinstance(token, yaml.ScalarToken)
        and token.plain
        and token.end_mark
        and _TEXT.fullmatch(token.value)
        and Resolver().resolve(ScalarNode, token.value, (True, False)) != f"{_TAG}str"
    ]
    return _with_replacements(text, replacements)


def _with_replacements(text: str, replacements: Iterable[tuple[int, str, str]]) -> str:
    """Apply ordered replacements, each given as its end offset, the old text and the new text."""
    parts, offset = [], 0
    for end, old, new in replacements:
        parts += [text[offset : end - len(old)], new]
        offset = end
    return "".join([*parts, text[offset:]])


def _json_or_yaml(text: str, name: str, loader: partial[_Loader]) -> list[Any]:
    if _BEGINS_JSON.match(text):
        try:
            return _json(text, name)
        except (ValueError, RecursionError) as error:
            if _json_mistake_hint(error):
                raise _not_json(error, name) from None
            # It may be YAML that resembles JSON (a trailing comma), or YAML may locate the error.
            try:
                return _yaml(text, name, loader)
            except InvalidDocument as second:
                if "appears twice" in str(second):
                    raise
                raise _not_json(error, name) from None
    return _yaml(text, name, loader)


def _yaml(text: str, name: str, loader: partial[_Loader]) -> list[Any]:
    try:
        loaded = list(yaml.load_all(text, Loader=loader))  # type: ignore[arg-type]  # a safe loader
    except (yaml.YAMLError, RecursionError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        location = f"{name}:{mark.line + 1}" if mark is not None else name
        reason = getattr(error, "problem", None) or _describe_parse_error(error)
        hint = _hint(reason, text, mark)
        message = reason if isinstance(error, _AmbiguousYamlError) else f"is not YAML: {reason}"
        raise InvalidDocument([Problem(location, message, hint)]) from None
    return [document for document in loaded if document is not None]


def _describe_parse_error(error: Exception) -> str:
    deep = isinstance(error, RecursionError)
    return "it is nested too deeply" if deep else str(error).splitlines()[0]


def _hint(reason: str, text: str, mark: Any) -> str:
    """Return a hint for a YAML error, based on the text at the error or on its message."""
    near = lines(text)[max(0, mark.line - 1) : mark.line + 1] if mark is not None else []
    if any(map(_COMMENT.match, (text, *near))):
        return _NO_COMMENT
    if any("\u00a0" in line for line in near):
        return "retype the spaces: one of them is a no-break space, probably copied from a web page"
    if any(map(_SHELL_TEST.search, near)):
        return "quote a command that begins with [, such as command: '[ -x /opt/x ] && /opt/x'"
    for keyword, hint in _REASONS:
        if keyword in reason:
            return hint
    character = near[-1][mark.column : mark.column + 1] if near else ""
    return dict(_HINTS).get(character, 'put values with special characters in quotes: name: "text"')


# ---- JSON ---------------------------------------------------------------------------------------


def parse_json(text: str, name: str) -> Any:
    """Parse a text that contains exactly one JSON value.

    Raises:
        InvalidDocument: the text is not JSON, or contains several values.
    """
    try:
        values = _json(text, name)
    except (ValueError, RecursionError) as error:
        raise _not_json(error, name) from None
    if len(values) != 1:
        reason = f"holds {len(values)} values instead of one" if values else "is empty"
        raise InvalidDocument([Problem(name, reason, "one JSON value")])
    return values[0]


def _json(text: str, name: str) -> list[Any]:
    """Parse a sequence of JSON values that are separated only by whitespace."""
    decoder = json.JSONDecoder(
        object_pairs_hook=reject_duplicate_keys, parse_constant=_reject_constant
    )
    values = []
    offset = _after_blank(text, 0)
    while offset < len(text):
        value, offset = decoder.raw_decode(text, offset)
        values.append(value)
        offset = _after_blank(text, offset)
    if _SURROGATE_ESCAPE.search(text):
        try:
            json.dumps(values, ensure_ascii=False).encode()
        except UnicodeEncodeError as error:
            half = f"\\u{ord(error.object[error.start]):04x}"
            problem = Problem(
                name,
                f"{half} is an unpaired surrogate, which is only half a character",
                "write both halves of the surrogate pair",
            )
            raise InvalidDocument([problem]) from None
    return values


def _after_blank(text: str, offset: int) -> int:
    match = _BLANKS.match(text, offset)
    assert match is not None  # the pattern matches the empty string
    return match.end()


def _reject_constant(constant: str) -> Any:
    raise ValueError(f"{constant} is not a valid JSON number")


def _not_json(error: Exception, name: str) -> InvalidDocument:
    location = f"{name}:{error.lineno}" if isinstance(error, json.JSONDecodeError) else name
    reason = getattr(error, "msg", None) or _describe_parse_error(error)
    hint = _json_mistake_hint(error) or "check quotes and commas"
    return InvalidDocument([Problem(location, f"is not JSON: {reason}", hint)])


def _json_mistake_hint(error: Exception) -> str:
    """Return a hint for a JSON mistake that YAML would misread, or "" to let YAML try."""
    if not isinstance(error, json.JSONDecodeError):
        return ""
    if _COMMENT.match(error.doc, error.pos):
        return _NO_COMMENT
    if "escape" in error.msg:
        return _BACKSLASH
    is_line_end = "control" in error.msg and error.doc[error.pos] in "\r\n"
    return "write \\n for a line break within a string" if is_line_end else ""


# ---- writing ------------------------------------------------------------------------------------


def write_yaml(document: Any, *, flow: bool | None = False, width: float = 100) -> str:
    """Format a document as YAML, keeping the key order and using blocks for multi-line text.

    If `flow` is true, the document is written on one line. If it is None, only collections of plain
    values are.
    """
    return yaml.dump(
        document,
        Dumper=_Dumper,
        sort_keys=False,
        allow_unicode=True,
        width=width,
        default_flow_style=flow,
    )


class _Dumper(yaml.SafeDumper):
    """YAML dumper that writes multi-line strings as blocks, for readability."""


def _text(dumper: yaml.SafeDumper, text: str) -> ScalarNode:
    style = "|" if "\n" in text else None
    return dumper.represent_scalar(f"{_TAG}str", text, style=style)


_Dumper.add_representer(str, _text)


class _CompactDumper(_Dumper):
    """YAML dumper that writes each field on one line, except for scripts and steps."""

    def serialize(self, node: Node) -> None:
        for key, value in node.value:
            if key.value == "description" and value.style:
                value.style = '"'
            elif isinstance(value, CollectionNode) and key.value not in ("dispatch", "nodes"):
                value.flow_style = not any(
                    getattr(child, "style", "") for child in _child_nodes(value)
                )
        super().serialize(node)


def write_compact_yaml(document: dict[str, Any]) -> str:
    return yaml.dump(
        document, Dumper=_CompactDumper, sort_keys=False, allow_unicode=True, width=10_000
    )
