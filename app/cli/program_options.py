"""Checks whose options follow a program that is given without `--`."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from app.cli.session import WRONG_USAGE, refuse


class _Argument(NamedTuple):
    """A plain word, `--`, or an option with its value."""

    words: Sequence[str]
    option: Any = None

    @property
    def is_separator(self) -> bool:
        return self.option is None and self.words[0] == "--"

    @property
    def is_plain(self) -> bool:
        return self.option is None and (self.words[0] == "-" or self.words[0][:1] != "-")


def check_program_options(command: Any, words: Sequence[str]) -> None:
    """Refuse options that a command would take although they may be meant for its program.

    The command's first plain word is a name, and its second is the program. Only the command's
    required options may follow that, unless the program is a shell line in quotes.
    """
    arguments = [*_arguments(command, words)]
    plain = [index for index, argument in enumerate(arguments) if argument.is_plain]
    if len(plain) < 2 or "--help" in words:
        return
    program, *rest = arguments[plain[1] :]
    is_shell_line = len(plain) == 2 and " " in program.words[0]
    if is_shell_line and not any(argument.is_separator for argument in rest):
        return
    options = [argument.option for argument in arguments if argument.option]
    needed = [option for option in options if option.required and options.count(option) == 1]
    for argument in rest:
        if not argument.is_plain and argument.option not in needed:
            text = shlex.join(argument.words)
            remedy = f"put -- before {program.words[0]}, and the options of chronosctl before that"
            refuse(f"{text} may be meant for the program; {remedy}", WRONG_USAGE)


def _arguments(command: Any, words: Sequence[str]) -> Iterator[_Argument]:
    """Yield the arguments up to and including `--`."""
    options = {
        spelling: parameter
        for parameter in command.params
        for spelling in parameter.opts
        if spelling.startswith("-")
    }
    index = 0
    while index < len(words):
        word = words[index]
        name = word.partition("=")[0] if word.startswith("--") else word[:2]
        option = options.get(name)
        length = 2 if option and name == word and not option.is_flag else 1
        yield _Argument(words[index : index + length], option)
        if word == "--":
            return
        index += length
