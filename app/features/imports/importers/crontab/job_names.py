"""Names a job after the program that its crontab line runs. No I/O."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator
from typing import Final

from engine.model.jobs.programs import program_of

_OPERATOR_SIGNS: Final = "();<>|&"
_ASSIGNMENT: Final = re.compile(r"[A-Za-z_]\w*=")
_KEYWORDS: Final = frozenset({"!", "{", "}", "if", "then", "else", "elif", "fi", "do", "done"})
_PREPARATIONS: Final = frozenset(
    {
        *(".", ":", "[", "[[", "cd", "command", "echo", "exit", "export", "for", "mkdir", "pgrep"),
        *("pidof", "pushd", "set", "sleep", "source", "test", "true", "ulimit", "umask", "which"),
    }
)
"""Commands that usually prepare for the real one, or decide whether it runs."""
_WRAPPERS: Final[dict[str, tuple[int, str]]] = {
    "chronic": (0, ""),
    "chrt": (1, ""),
    "cronic": (0, ""),
    "env": (0, "-u -C --unset --chdir"),
    "exec": (0, "-a"),
    "flock": (1, "-w -E --wait --timeout --conflict-exit-code"),
    "ionice": (0, "-c -n --class --classdata"),
    "nice": (0, "-n --adjustment"),
    "nohup": (0, ""),
    "run-one": (0, ""),
    "setsid": (0, ""),
    "stdbuf": (0, "-i -o -e"),
    "sudo": (0, "-u -g --user --group"),
    "systemd-cat": (0, "-t -p"),
    "taskset": (1, ""),
    "time": (0, "-f -o"),
    "timeout": (1, "-k -s --kill-after --signal"),
}
"""Programs that run another one: how many arguments precede it, and the options with a value."""
_INTERPRETER: Final = re.compile(
    r"(?:(?:ba|da|k|z)?sh|java|node|perl|php|python|ruby|Rscript)[\d.]*"
)
_INTERPRETER_OPTIONS: Final = "-c -cp -classpath -d -I -o -W -X"
_RUNS_COMMAND: Final = re.compile(r"-[a-z]*c|--command")
_RUNS_CODE: Final = re.compile(r"-[lnpw]*[eE]|-r|--eval")
_DOWNLOADERS: Final = ("curl", "wget")
_URL: Final = re.compile(r"https?://")
_NESTING_MAX: Final = 3


def job_name(command: str) -> str:
    """Return the name of the program that a shell command runs, or of the host that it calls.

    Other arguments are left out, because they may be secrets.

    >>> job_name("cd /srv/app && nice -n 5 python3 digest.py >> /var/log/digest.log 2>&1")
    'digest.py'
    >>> job_name("wget -q https://example.org/cron/S3CRET"), job_name("cd /srv")
    ('example.org', 'cd')
    """
    try:
        program = _main_program(command, 0)
    except ValueError:  # a quote is not closed
        program = ""
    return program_of(program or command)


def _main_program(command: str, depth: int) -> str:
    """Return the first program that is not a preparation, or else the last one."""
    program = ""
    for words in _simple_commands(command):
        program = _unwrapped(words, depth) or program
        if program and _base_name(program) not in _PREPARATIONS:
            break
    return program


def _simple_commands(command: str) -> Iterator[list[str]]:
    """Yield the words of each command in a list or pipeline, without its redirections."""
    substitutions = r"\$\(\([^()]*\)\)|\$\([^()]*\)|`[^`]*`"
    lexer = shlex.shlex(re.sub(substitutions, "_", command), posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    words: list[str] = []
    for token in lexer:
        if not token or token.strip(_OPERATOR_SIGNS):
            words.append(token)
        elif "<" in token or ">" in token:
            next(lexer, None)
        else:
            yield words
            words = []
    yield words


def _unwrapped(words: list[str], depth: int) -> str:
    """Return the program of one command, looking through wrappers and interpreters."""
    while words:
        program, *words = words
        name = _base_name(program)
        if program in _KEYWORDS or _ASSIGNMENT.match(program):
            continue
        if name in _DOWNLOADERS:
            return next(filter(_URL.match, words), program)
        if _INTERPRETER.fullmatch(name):
            return _script(name, words, depth) or program
        if name not in _WRAPPERS:
            return program
        positionals, options = _WRAPPERS[name]
        words = _after_options(words, options)[positionals:]
        if len(words) > 1 and _RUNS_COMMAND.fullmatch(words[0]):
            return _nested(words[1], depth) or program
    return ""


def _script(interpreter: str, arguments: list[str], depth: int) -> str:
    """Return the script or module that an interpreter runs, or "" if it is given code instead."""
    rest = _after_options(arguments, _INTERPRETER_OPTIONS)
    for index, option in enumerate(arguments[: len(arguments) - len(rest)]):
        if interpreter.endswith("sh"):
            if _RUNS_COMMAND.fullmatch(option) and index + 1 < len(arguments):
                return _nested(arguments[index + 1], depth)
        elif _RUNS_CODE.fullmatch(option) or (option == "-c" and "python" in interpreter):
            return ""
    return rest[0] if rest else ""


def _nested(command: str, depth: int) -> str:
    return _main_program(command, depth + 1) if depth < _NESTING_MAX else ""


def _after_options(words: list[str], options_with_value: str) -> list[str]:
    index = 0
    while index < len(words) and words[index].startswith("-"):
        index += 2 if words[index] in options_with_value.split() else 1
    return words[index:]


def _base_name(program: str) -> str:
    return program.rpartition("/")[2]
