"""The base of the documents whose checks depend on more than themselves, such as a job's.

The model checks each field alone. The code that converts it to its stored form then checks the
fields together, and against what is stored. `Problems` reports the errors of both at once, so
every field has a default, which stands in for an invalid value.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import cache
from inspect import signature
from typing import Any, ClassVar, Final, Self

from pydantic import ConfigDict, ValidationError, model_validator

from engine.core.errors import InvalidDocument, Problem
from engine.core.field_docstrings import describe_fields
from engine.model.validation.checked import PROBLEMS_MAX, Checked, problem_of
from engine.model.validation.field_types import InvalidValue, invalid_value
from engine.model.validation.hints import shown

NO_DEFAULT: Final = object()
"""Annotates a field whose default depends on other fields or on what is stored."""
_KEY_SHOWN_MAX: Final = 128

type Location = Sequence[str | int]


def _complete_schema(schema: dict[str, Any], model: Any) -> None:
    describe_fields(schema, model)
    for name, field in model.model_fields.items():
        described = schema["properties"].get(field.alias or name, {})
        if not model.shows_default(name):
            described.pop("default", None)
        elif field.default_factory:
            described["default"] = field.default_factory()
    if model.REQUIRED:
        schema["required"] = [*model.REQUIRED]
    if model.READ_ONLY:
        schema["additionalProperties"] = True


class DocumentModel(Checked):
    """A document or a part of one. A field that is null counts as omitted."""

    model_config = ConfigDict(json_schema_extra=_complete_schema)

    REQUIRED: ClassVar[tuple[str, ...]] = ()
    """The fields that the schema requires. The conversion reports them, with its own hints."""
    READ_ONLY: ClassVar[frozenset[str]] = frozenset()
    """The fields of a response, which are ignored so that it can be sent back."""
    NULLABLE: ClassVar[tuple[str, ...]] = ()
    """The fields in which null is a value."""

    @model_validator(mode="before")
    @classmethod
    def _given_fields(cls, written: Any) -> Any:
        if not isinstance(written, Mapping):
            raise invalid_value(f"{shown(written)} is not an object", 'write {"key": value, ...}')
        read_only, omissible = cls.READ_ONLY, _omissible_keys(cls)
        return {
            str(key): value
            for key, value in written.items()
            if key not in read_only and not (value is None and key in omissible)
        }

    @classmethod
    def blank(cls) -> Self:
        """Return the document that omits every field."""
        return cls.model_validate({})

    @classmethod
    def shows_default(cls, name: str) -> bool:
        """Return whether a field's default means anything to a user."""
        field = cls.model_fields[name]
        is_required = (field.alias or name) in cls.REQUIRED
        return not (is_required or field.default is None or NO_DEFAULT in field.metadata)

    def to_stored[S](self, kind: Callable[..., S], **converted: Any) -> S:
        """Return a stored struct with the fields that have its names, and some converted ones."""
        names, defaults = _stored_form(type(self), kind)
        given = {name: self.__dict__[name] for name in self.model_fields_set & names}
        return kind(**defaults | given | converted)


@cache
def _omissible_keys(model: type[DocumentModel]) -> frozenset[str]:
    keys = (field.alias or name for name, field in model.model_fields.items())
    return frozenset(keys).difference(model.NULLABLE)


@cache
def _stored_form(model: type[DocumentModel], kind: Any) -> tuple[frozenset[str], dict[str, Any]]:
    """Return the names that a model shares with a struct, and those of its defaults that differ.

    The others are left to the struct, which is then encoded without them.
    """
    stored = {name: each.default for name, each in signature(kind).parameters.items()}
    shared = {name: default for name, default in model.blank() if name in stored}
    differing = {name: default for name, default in shared.items() if default != stored[name]}
    return frozenset(shared), differing


class Problems:
    """Collects the problems of one document."""

    def __init__(self) -> None:
        self.found: list[Problem] = []
        self._invalid: list[str] = []
        """The paths of the values that the model has refused."""

    def read[M: DocumentModel](self, model: type[M], document: Any) -> M:
        """Validate a document, and return it with defaults in place of its invalid values.

        Raises:
            InvalidDocument: it is not an object, or has too many problems to go on.
        """
        try:
            return model.model_validate(document)
        except ValidationError as error:
            errors = error.errors(include_url=False)
        problems = [each for error in errors[:PROBLEMS_MAX] for each in _explained(error, model)]
        self.found += problems[:PROBLEMS_MAX]
        if (count := max(len(errors), len(problems))) > PROBLEMS_MAX:
            hint = f"only the first {PROBLEMS_MAX} are listed"
            raise InvalidDocument([*self.found, Problem("", f"has {count} problems", hint)])
        if not (isinstance(document, Mapping) and errors[0]["loc"]):
            raise InvalidDocument(self.found)
        for each in errors:
            document = _without(document, each["loc"])
            if each["type"] != "extra_forbidden":
                self._invalid.append(_path(each["loc"]))
        return model.model_validate(document)

    def is_invalid(self, field: str) -> bool:
        """Return whether the model has refused a field, a part of it, or what contains it."""
        return any(_contains(field, path) or _contains(path, field) for path in self._invalid)

    def add(self, field: str, reason: str, hint: str = "") -> None:
        """Add a problem, unless it is only that of the default that replaces an invalid value."""
        if not self.is_invalid(field):
            self.found.append(Problem(field, reason, hint))

    @contextmanager
    def collected(self, path: str = "") -> Iterator[None]:
        """Add the problems that a block raises, with `path` before their fields."""
        try:
            yield
        except InvalidDocument as error:
            for problem in error.problems:
                self.add(path + problem.field, problem.reason, problem.hint)

    def raise_if_any(self) -> None:
        InvalidDocument.raise_if_any(self.found)


def read_document[M: DocumentModel](model: type[M], document: Any) -> M:
    """Validate a document that needs no further checks, or raise `InvalidDocument`."""
    problems = Problems()
    fields = problems.read(model, document)
    problems.raise_if_any()
    return fields


def _explained(error: Any, model: type[DocumentModel]) -> list[Problem]:
    path, cause = _path(error["loc"]), error.get("ctx", {}).get("error")
    if isinstance(cause, InvalidValue):
        return [Problem(path + each.field, each.reason, each.hint) for each in cause.problems]
    problem = problem_of(error, model)
    return [Problem(path, problem.reason, problem.hint)]


def _path(location: Location) -> str:
    """Return a location as users know it.

    >>> _path(("inputs", 2, "name"))
    'inputs[2].name'
    """
    parts = (f"[{at}]" if isinstance(at, int) else f".{at[:_KEY_SHOWN_MAX]}" for at in location)
    return "".join(parts).removeprefix(".")


def _contains(outer: str, inner: str) -> bool:
    return inner == outer or inner.startswith((f"{outer}.", f"{outer}["))


def _without(document: Mapping[Any, Any], location: Location) -> dict[str, Any]:
    """Copy a document without the innermost of its fields that leads to a location."""
    fields = {str(key): value for key, value in document.items()}
    key, *rest = location
    value = fields.get(str(key))
    if isinstance(value, Mapping) and rest and rest[0] in [*map(str, value)]:
        fields[str(key)] = _without(value, rest)
    else:
        fields.pop(str(key), None)
    return fields
