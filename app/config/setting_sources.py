"""Reading of setting values from environment variables and secret files.

Only `read_secret` does I/O. Callers pass in the environment.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any, Final

from app.formats.text import decode, read_bytes
from engine.core.errors import InvalidDocument, Problem

_VARIABLE: Final = re.compile(r"(\$?)\$\{([A-Za-z_][A-Za-z0-9_]*)(?::-([^}]*))?\}")
_SHELL_VARIABLE: Final = re.compile(r"\$\(?([A-Z_][A-Z0-9_]*)\)?")
"""Matches a whole value in shell or Kubernetes syntax: `$OPS_KEY` or `$(OPS_KEY)`."""
SECRET_BYTES_MAX: Final = 64 << 10


def expand(document: Any, environ: Mapping[str, str], field: str = "") -> tuple[Any, list[Problem]]:
    """Expand `${NAME}` and `${NAME:-default}` in a settings document.

    Return the expanded document and any problems. `$${NAME}` produces the literal text `${NAME}`.

    >>> expand({"key": "${OPS_KEY}", "rest": ["$${A}", 3]}, {"OPS_KEY": "k"})
    ({'key': 'k', 'rest': ['${A}', 3]}, [])
    """
    problems: list[Problem] = []

    def replaced(match: re.Match[str]) -> str:
        escaped, name, default = match.groups()
        if escaped:
            return match.group()[1:]
        value = environ.get(name) or default
        if value is None:
            reason = f"refers to the environment variable {name}, which is not set"
            problems.append(Problem(field, reason, f"set {name}, or write ${{{name}:-default}}"))
            return ""
        return value

    if isinstance(document, str):
        if shell_style := _SHELL_VARIABLE.fullmatch(document):
            hint = f"write ${{{shell_style[1]}}}"
            problems.append(
                Problem(
                    field,
                    f"refers to the environment variable {shell_style[1]} with unsupported syntax",
                    hint,
                )
            )
        return _VARIABLE.sub(replaced, document), problems
    if isinstance(document, dict):
        pairs = {
            key: expand(value, environ, _child_field(field, key)) for key, value in document.items()
        }
        nested_problems = [
            problem for _, value_problems in pairs.values() for problem in value_problems
        ]
        return {key: value for key, (value, _) in pairs.items()}, nested_problems
    if isinstance(document, list):
        items = [
            expand(value, environ, _child_field(field, index))
            for index, value in enumerate(document)
        ]
        return [value for value, _ in items], [problem for _, errors in items for problem in errors]
    return document, problems


def find_unexpanded_variables(environ: Mapping[str, str], prefix: str) -> list[Problem]:
    """Report environment variables whose value is an unexpanded variable reference.

    >>> environment = {"X_A__KEY": "${OPS_KEY}", "X_B__KEY": "a$b"}
    >>> [problem.field for problem in find_unexpanded_variables(environment, "X_")]
    ['X_A__KEY']
    """
    return [
        Problem(
            name,
            f"contains the unexpanded reference {match[0]}",
            "set the variable to the actual value",
        )
        for name, value in sorted(environ.items())
        if name.startswith(prefix) and "__" in name
        if (match := _VARIABLE.search(value) or _SHELL_VARIABLE.fullmatch(value))
    ]


def with_secret(value: object, name: str) -> object:
    """Return a settings section with `name` read from the file in `<name>_file`, if set.

    Raises:
        ValueError: both settings are given, or the file cannot be read.
    """
    source = f"{name}_file"
    if not isinstance(value, Mapping) or not value.get(source):
        return value
    if value.get(name):
        raise ValueError(f"{name} and {source} are both set; keep one of them")
    return {**value, name: read_secret(Path(str(value[source])))}


def read_secret(path: Path) -> str:
    """Read a Docker or Kubernetes secret file, without its trailing newline.

    Raises:
        ValueError: the file cannot be read or is not text.
    """
    try:
        text = decode(read_bytes(path, SECRET_BYTES_MAX), str(path))
    except InvalidDocument as error:
        problem = error.problems[0]
        raise ValueError(
            f"{path} {problem.reason}; specify a file that contains the secret"
        ) from None
    return text.rstrip("\r\n")


def find_misspelled_variables(
    names: Iterable[str], prefix: str, settings: Iterable[tuple[str, ...]]
) -> list[Problem]:
    """Report environment variables that miss a setting's name by lacking a double underscore.

    Other variables with the prefix are ignored: Kubernetes sets variables such as `CHRONOS_PORT`
    for a service called chronos, and users define their own for `${...}`.

    >>> found = find_misspelled_variables(["X_CLUSTER_DATA_DIR"], "X_", [("cluster", "data_dir")])
    >>> found[0].hint
    'did you mean X_CLUSTER__DATA_DIR?'

    Args:
        names: the names of the environment variables.
        prefix: the prefix of the variables that configure Chronos.
        settings: the path of every setting, such as ("cluster", "data_dir").
    """
    corrections = {
        prefix + "_".join(path).upper(): prefix + "__".join(path).upper()
        for path in settings
        if len(path) > 1
    }
    return [
        Problem(name, "is not a known setting", f"did you mean {corrections[name]}?")
        for name in sorted(names)
        if name in corrections
    ]


def _child_field(field: str, key: object) -> str:
    return f"{field}.{key}" if field else str(key)
