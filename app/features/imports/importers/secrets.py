"""Extracts secret values from an export, and replaces them with secret references."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import chain, count
from typing import Any, Final

from engine.model.targets.shell_command import holds_secret
from engine.model.validation.texts import convert_texts, texts_in

_REFERENCE: Final = re.compile(r"\$\{secret:([^}]+)\}")
_NOT_IN_NAMES: Final = re.compile(r"[^a-z0-9.-]+")


class ExtractedSecrets:
    """The secrets extracted during one import, by name.

    A variable that occurs several times with the same value becomes one secret.
    """

    def __init__(self) -> None:
        self.values: dict[str, str] = {}
        self._names: dict[tuple[str, str], str] = {}
        self._candidates: dict[str, Iterator[str]] = {}

    def store(self, variable: str, value: str) -> str:
        """Store a variable's secret value, and return the reference that a job uses for it.

        >>> ExtractedSecrets().store("PG_PASSWORD", "x")
        '${secret:pg-password}'
        """
        candidates = candidate_secret_names(variable)
        preferred = next(candidates)
        if (preferred, value) not in self._names:
            # Continue after the names already tried, so that each is tried only once.
            untried = self._candidates.setdefault(preferred, chain([preferred], candidates))
            name = next(name for name in untried if self.values.get(name, value) == value)
            self._names[preferred, value] = name
            self.values[name] = value
        return reference(self._names[preferred, value])

    def extract_from_env(self, env: Mapping[str, str]) -> dict[str, str]:
        """Return an environment with its secret values stored and replaced by references."""
        return {
            name: self.store(name, value) if holds_secret(name, value) else value
            for name, value in env.items()
        }


def candidate_secret_names(variable: str) -> Iterator[str]:
    """Yield candidate secret names for a variable, in order of preference."""
    name = _NOT_IN_NAMES.sub("-", variable.lower()).strip("-.") or "secret"
    return (name if number == 1 else f"{name}-{number}" for number in count(1))


def without_numbers(name: str) -> str:
    """Return a secret's name without the numbers that tell a variable's values apart.

    >>> without_numbers("pg-password-2-3"), without_numbers("pg-password")
    ('pg-password', 'pg-password')
    """
    return re.sub(r"(?:-[0-9]+)+\Z", "", name)


def reference(name: str) -> str:
    """Return the `${secret:NAME}` reference to a secret."""
    return f"${{secret:{name}}}"


def rename_secrets(value: Any, names: Mapping[str, str]) -> Any:
    """Return a document with its secret references renamed according to `names`.

    >>> rename_secrets({"a": ["${secret:pg}"]}, {"pg": "pg-2"})
    {'a': ['${secret:pg-2}']}
    """

    def rename(text: str) -> str:
        return _REFERENCE.sub(lambda match: reference(names.get(match[1], match[1])), text)

    return convert_texts(value, rename)


def secret_names_in(value: Any) -> Iterator[str]:
    """Yield the names of the secrets that a document refers to."""
    for _, text in texts_in(value):
        yield from _REFERENCE.findall(text)
