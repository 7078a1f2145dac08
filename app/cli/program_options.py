"""Checks whose options follow a program that is given without `--`."""

from __future__ import annotations

import shlex
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from app.cli.session import WRONG_USAGE, print_warning, refuse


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
    """Refuse or warn if a command would take options that may be meant for its program.

    The command's first plain word is a name, and its second is the program. The command's own
    options after that remain its own. They get a warning, unless the program is a shell line in
    quotes. Other options and a second schedule are refused.
    """
    arguments = [*_arguments(command, words)]
    plain = [index for index, argument in enumerate(arguments) if argument.is_plain]
    if len(plain) < 2 or "--help" in words:
        return
    program, *rest = arguments[plain[1] :]
    is_shell_line = len(plain) == 2 and " " in program.words[0]
    options = [argument.option for argument in arguments if argument.option]
    needed = [option for option in options if option.required and options.count(option) == 1]
    doubtful = [
        argument
        for argument in rest
        if not (argument.is_plain or argument.is_separator) and argument.option not in needed
    ]
    if is_shell_line and not any(argument.is_separator for argument in rest):
        return
    remedy = f"put -- before {program.words[0]}, and the options of chronosctl before that"
    for argument in doubtful:
        if argument.option is None or argument.option.required:
            text = shlex.join(argument.words)
            refuse(f"{text} may be meant for the program; {remedy}", WRONG_USAGE)
    if doubtful:
        text = shlex.join(word for argument in doubtful for word in argument.words)
        print_warning(f"{text} is not passed to the program; if it should be, {remedy}")
    if any(argument.is_separator for argument in rest):
        print_warning(f"-- is not passed to the program; if it should be, {remedy}")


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
