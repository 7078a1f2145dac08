"""The secrets that the user supplies for a local run. None is ever read from the cluster."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from app.config.environment import secret_variable
from engine.core.errors import InvalidDocument, Problem


def supplied_secrets(needed: Iterable[str], options: Sequence[str]) -> dict[str, str]:
    """Return a value for each secret, given by its full name, from the `--secret` options.

    Raises:
        InvalidDocument: a secret has no value.
    """
    given = dict(map(_read_option, options))
    values, missing = {}, []
    for name in sorted(set(needed)):
        short = _short_name(name)
        if (value := given.get(name, given.get(short))) is None:
            missing.append(short)
        else:
            values[name] = value
    if missing:
        hint = "add " + " ".join(f"--secret {name}=VALUE" for name in missing)
        raise InvalidDocument(
            [Problem("--secret", "a local run gets no secret of the cluster", hint)]
        )
    return values


def _short_name(name: str) -> str:
    """Return a secret's name without its namespace.

    >>> _short_name("default/db"), _short_name("env:TOKEN"), _short_name("vault/a/b#c")
    ('db', 'env:TOKEN', 'vault/a/b#c')
    """
    return name if re.search("[:#]", name) else name.rpartition("/")[2]


def _read_option(option: str) -> tuple[str, str]:
    name, equals, value = option.partition("=")
    if equals:
        return name, value
    variable = re.sub(r"\W", "_", name.removeprefix("env:")).upper()
    if (from_environment := secret_variable(variable)) is None:
        reason = f"{name} has no value, and the variable {variable} is not set"
        raise InvalidDocument([Problem("--secret", reason, f"write --secret {name}=VALUE")])
    return name, from_environment
