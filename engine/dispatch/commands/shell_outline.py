"""Finds the parts of a shell script that are its own commands, unlike texts and comments."""

from __future__ import annotations

import re
from typing import Final

_EXPANSIONS: Final = r"\\.|`(?:[^`\\]|\\.)*`|\$\(|\$\{"
_QUOTES: Final = r"""\$'(?:[^'\\]|\\.)*'|'[^']*'|["'`]"""
_HERE_DOCUMENT: Final = r"""<<(?P<tabs>-?)[ \t]*(?P<word>(?:'[^']*'|"[^"]*"|[^\s;&|<>()'"])+)"""
_IN_COMMANDS: Final = re.compile(
    rf"{_EXPANSIONS}|{_QUOTES}|<<<|{_HERE_DOCUMENT}|[()\n]"
    r"|(?<![^\s;&|(])(?:#[^\n]*|case\s|\[\[\s.*?\s\]\])",
    re.DOTALL,
)
_TOKENS: Final = {
    ")": _IN_COMMANDS,
    '"': re.compile(rf'{_EXPANSIONS}|["`]', re.DOTALL),
    "}": re.compile(rf"{_EXPANSIONS}|{_QUOTES}|\}}", re.DOTALL),
}
"""The tokens that have a meaning within a construct, by the character that closes it."""
_CLOSERS: Final = {"(": ")", "$(": ")", "${": "}", '"': '"'}


class _Unclear(Exception):
    """Only a shell can tell how the script is built."""


def outline_of(script: str) -> str | None:
    """Return a script of equal length with only its outermost structure, or None if it is unclear.

    Texts and substitutions become `_`, and comments and here-documents become spaces.

    >>> outline_of('a "b && c" && d $(e; f) # g')
    'a ________ && d _______    '
    """
    try:
        return _Outliner(script).outline()
    except _Unclear, RecursionError:
        return None


class _Outliner:
    def __init__(self, script: str):
        self._script = script
        self._position = 0
        self._terminators: list[re.Pattern[str]] = []
        """The last lines of the here-documents that begin at the next line."""

    def outline(self) -> str:
        parts, copied = [], 0
        while token := _IN_COMMANDS.search(self._script, self._position):
            self._pass(token)
            parts += self._script[copied : token.start()], self._mask(token)
            copied = self._position
        if self._terminators:
            raise _Unclear
        return "".join(parts) + self._script[copied:]

    def _mask(self, token: re.Match[str]) -> str:
        """Return what stands for the construct that has just been passed."""
        text, length = token[0], self._position - token.start()
        if text in ("\n", "(", ")") or text.startswith("case"):
            return text.ljust(length, "_" if text == "(" else " ")
        if text.startswith("[["):
            return "[[ ".ljust(length, "_")
        return (" " if text == "\\\n" or text.startswith("#") else "_") * length

    def _pass(self, token: re.Match[str]) -> None:
        """Move past the construct that a token begins."""
        text, self._position = token[0], token.end()
        if text in _CLOSERS:
            self._pass_nested(_CLOSERS[text])
        elif text in ("'", "`"):
            raise _Unclear
        elif text == "\n":
            self._pass_here_documents()
        elif text.startswith("<<") and token["word"]:
            word = re.escape(re.sub(r"""['"\\]""", "", token["word"]))
            indent = "\t*" if token["tabs"] else ""
            self._terminators.append(re.compile(f"^{indent}{word}$", re.MULTILINE))

    def _pass_nested(self, closer: str) -> None:
        while token := _TOKENS[closer].search(self._script, self._position):
            if token[0] == closer:
                self._position = token.end()
                return
            if token[0].startswith("case"):  # its patterns end with a parenthesis
                break
            self._pass(token)
        raise _Unclear

    def _pass_here_documents(self) -> None:
        while self._terminators:
            if (last := self._terminators.pop(0).search(self._script, self._position)) is None:
                raise _Unclear
            self._position = last.end()
