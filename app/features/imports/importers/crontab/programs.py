"""Finds the programs that a line of shell code starts, without running it. No I/O.

What only running it would show is left out, such as a name in a variable that the line computes.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from itertools import pairwise
from typing import Final, NamedTuple

_SUBSTITUTION: Final = r"\$\((?:[^()]|\([^()]*\))*+\)|`[^`]*`"
_TOKEN: Final = re.compile(
    r"\s*(?:#.*|(?P<redirection>\d*(?:&>>?|[<>]&|>\||<<<|>>|<>|[<>]))|(?P<operator>[;&|()]+)"
    rf"""|(?P<word>(?:{_SUBSTITUTION}|'[^']*'|"(?:{_SUBSTITUTION}|\\.|[^"\\])*+"|\\.?"""
    r"""|[^\s;&|()<>'"`\\])++))"""
)
_PART: Final = re.compile(
    rf"""(?P<code>{_SUBSTITUTION})|\$(?P<name>\w+|\{{\w+\}})|\\(?P<escaped>.)|(?P<other>.)"""
)
_ASSIGNMENT: Final = re.compile(r"([A-Za-z_]\w*)=(.*)")
_UNKNOWN: Final = "\0"
"""Stands for text that is known only when the line runs."""
_KEYWORDS: Final = frozenset("! { } if then elif else fi while until do done".split())  # noqa: SIM905  # more readable
_BUILTINS: Final = frozenset(
    ": [ [[ alias break continue declare echo exit false for getopts hash kill let local "  # noqa: SIM905  # as above
    "printf pwd read readonly return set shift shopt test times trap true ulimit umask unset "
    "wait".split()
)
_WRAPPERS: Final = {
    **dict.fromkeys(("chronic", "command", "exec", "nohup", "setsid"), ("", 0)),
    "env": ("u", 0),
    "flock": ("wE", 1),
    "ionice": ("cn", 0),
    "nice": ("n", 0),
    "stdbuf": ("ioe", 0),
    "time": ("fo", 0),
    "timeout": ("ks", 1),
}
"""Programs that run another: their options with a value, and their arguments before its name."""
_DEPTH_MAX: Final = 5


class Program(NamedTuple):
    """A program that a line starts or tests for, and the files that the shell tries for it."""

    name: str
    files: tuple[str, ...]
    is_tested: bool = False
    """Whether the line checks that it exists, as `command -v` and `test -x` do."""


def programs_of(command: str, variables: Mapping[str, str]) -> list[Program]:
    """Return the programs of a command that starts in `HOME` with these variables.

    >>> line = "cd /srv && command -v dump && nice -n 5 ./run | gzip > $(date +%F).gz"
    >>> for program in programs_of(line, {"PATH": "/bin"}):
    ...     print(*program)
    dump ('/bin/dump',) True
    nice ('/bin/nice',) False
    ./run ('/srv/run',) False
    date ('/bin/date',) False
    gzip ('/bin/gzip',) False
    """
    shell = _Shell({**variables, "PWD": variables.get("HOME", _UNKNOWN)})
    shell.run(command)
    found = (
        program._replace(is_tested=not shell.tested.isdisjoint(program.files))
        for program in shell.programs
    )
    return [*dict.fromkeys(found)]


@dataclass(slots=True)
class _Shell:
    """Follows the variables and the directory of a shell, and collects what it would start."""

    variables: dict[str, str]
    programs: list[Program] = field(default_factory=list)
    tested: set[str] = field(default_factory=set)
    depth: int = 0

    def run(self, code: str) -> None:
        words, outer, is_target = list[str](), list[dict[str, str]](), False
        for kind, text in _tokens(f"{code}\n;"):
            if kind == "word":
                word = self._expand(text)
                words += [] if is_target else [word]
            elif kind == "operator":
                if "case" in words or (words and text.startswith("()")):
                    return  # its patterns and functions look like programs
                self._command(words)
                words = []
                for sign in text:
                    if sign == "(":
                        outer.append(dict(self.variables))
                    elif sign == ")" and outer:
                        self.variables = outer.pop()
            is_target = kind == "redirection"

    def _child(self) -> _Shell:
        return _Shell(dict(self.variables), self.programs, self.tested, self.depth + 1)

    def _subshell(self, code: str) -> None:
        if self.depth < _DEPTH_MAX:
            self._child().run(code)

    def _expand(self, word: str) -> str:
        """Return a word without its quotes, and with the values of the variables that are known."""
        text, quote = "", ""
        for part in _PART.finditer(re.sub(r"^~(?=/|$)", "${HOME}", word)):
            if part["other"] in ("'", '"') and quote in ("", part[0]):
                # A quote opens or closes, unless it is inside quotes of the other kind.
                quote = "" if quote else part[0]
            elif quote == "'":
                text += part[0]
            elif code := part["code"]:
                # A command substitution starts programs of its own, but arithmetic does not.
                if not code.startswith("$(("):
                    self._subshell(code.removeprefix("$")[1:-1])
                text += _UNKNOWN
            elif name := part["name"]:
                value = self.variables.get(name.strip("{}"), _UNKNOWN)
                # The shell would split an unquoted value with spaces into several words.
                text += _UNKNOWN if " " in value and not quote else value
            else:
                is_special = part[0] == "$" or (part[0] in "*?~" and not quote)
                text += _UNKNOWN if is_special else part["escaped"] or part[0]
        return text

    def _command(self, words: list[str]) -> None:
        while words and words[0] in (*_KEYWORDS, "export"):
            if words.pop(0) == "export":
                words = [*filter(_ASSIGNMENT.fullmatch, words)]
        assigned = {}
        while words and (match := _ASSIGNMENT.fullmatch(words[0])):
            assigned[match[1]] = match[2]
            del words[0]
        if not words:
            self.variables |= assigned
        elif words[0] == "cd":
            folder = words[-1] if words[1:] else self.variables.get("HOME", _UNKNOWN)
            self.variables["PWD"] = self._absolute(_UNKNOWN if folder == "-" else folder)
        elif words[0] in (".", "source", "eval"):  # it may set any variable
            self.variables = {name: self.variables.get(name, _UNKNOWN) for name in ("HOME", "PWD")}
        elif self.depth < _DEPTH_MAX:
            child = self._child()
            child.variables |= assigned
            child._start(words[0], words[1:])

    def _start(self, name: str, arguments: list[str]) -> None:
        program = posixpath.basename(name)
        if program in ("test", "[", "[["):
            # A line that first tests for a program, as packages' lines do, may lack that program.
            pairs = pairwise(arguments)
            self.tested |= {
                self._absolute(file) for test, file in pairs if test in ("-x", "-f", "-e")
            }
        if name in ("which", "type") or (name == "command" and arguments[:1] in (["-v"], ["-V"])):
            for other in arguments:
                if not other.startswith("-") and other not in _BUILTINS:
                    self.tested.update(self._add(other))
        elif name not in _BUILTINS:
            # These words belong to the shell, and only start the program after them.
            if name not in ("command", "exec", "time"):
                self._add(name)
            if program in ("sh", "bash", "dash") and len(arguments) > 1 and arguments[0] == "-c":
                self._subshell(arguments[1])
            elif program in _WRAPPERS:
                self._wrapped(program, arguments)

    def _wrapped(self, wrapper: str, words: list[str]) -> None:
        """Follow the command that a program such as `nice` runs, unless its options are unusual."""
        letters, count = _WRAPPERS[wrapper]
        while words and words[0].startswith("-"):
            if wrapper == "env" and words[0] != "-u":
                return  # it may change the PATH or the directory
            if words[0].startswith("--") and "=" not in words[0]:
                return  # it may have a value
            words = words[2 if len(words[0]) == 2 and words[0][1] in letters else 1 :]
        words = words[count:]
        if words[:1] == ["-c"]:
            self._subshell("".join(words[1:2]))
        elif words and not words[0].startswith("-"):
            self._command(words)

    def _add(self, name: str) -> tuple[str, ...]:
        folders = [""] if "/" in name else self.variables.get("PATH", _UNKNOWN).split(":")
        files = tuple(self._absolute(posixpath.join(folder, name)) for folder in folders)
        if name and _UNKNOWN not in "".join(files):
            self.programs.append(Program(name, files))
        return files

    def _absolute(self, path: str) -> str:
        joined = posixpath.join(self.variables["PWD"], path)
        return _UNKNOWN if _UNKNOWN in joined else posixpath.normpath(joined)


def _tokens(code: str) -> Iterator[tuple[str | None, str]]:
    """Yield the kind and text of each token, up to the first that is not valid."""
    position = 0
    while token := _TOKEN.match(code, position):
        position = token.end()
        yield token.lastgroup, token[0].strip()
