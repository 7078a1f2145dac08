"""Base class for sections of the configuration file."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, Literal, Self, Union, get_args, get_origin

from pydantic import BaseModel, ConfigDict, ValidationInfo, field_validator, model_validator
from pydantic.fields import FieldInfo
from pydantic_settings import NoDecode

from app.config.values import split_list
from engine.model.validation.hints import match_spelling


def is_plain_list(field: FieldInfo) -> bool:
    """Return whether a setting is a list of single values, which text can separate with commas.

    A setting with `NoDecode` is excluded, because it parses its text itself.
    """
    kind = field.annotation
    if get_origin(kind) in (Union, UnionType):
        kind, *alternatives = (option for option in get_args(kind) if option is not NoneType)
        if alternatives:
            return False
    is_list = (get_origin(kind) or kind) in (list, tuple, set, frozenset, Sequence)
    return is_list and NoDecode not in field.metadata and not any(map(_is_nested, get_args(kind)))


def setting_paths(
    model: type[BaseModel], within: tuple[str, ...] = ()
) -> Iterator[tuple[str, ...]]:
    """Yield the path of every setting, using the keys that users write."""
    for name, field in model.model_fields.items():
        path = (*within, field.alias or name)
        section = field.annotation
        if isinstance(section, type) and issubclass(section, BaseModel):
            yield from setting_paths(section, path)
        else:
            yield path


def _is_nested(kind: Any) -> bool:
    kind = get_origin(kind) or kind
    is_container = isinstance(kind, type) and issubclass(kind, BaseModel | Collection)
    return is_container and not issubclass(kind, str)


class Section(BaseModel):
    """A section of the configuration file. It is immutable and rejects unknown keys."""

    model_config = ConfigDict(frozen=True, extra="forbid", validate_by_name=False)

    def with_environment(self, environ: Mapping[str, str]) -> Self:
        """Return the settings, completed from standard environment variables such as `OTEL_*`."""
        return self

    def secret_files(self) -> Iterator[Path]:
        """Yield the files named by `*key_file` and `*secret_file` settings, at any depth."""
        for name, value in self:
            if isinstance(value, Path) and name.endswith(("key_file", "secret_file")):
                yield value
            for item in value if isinstance(value, tuple) else (value,):
                if isinstance(item, Section):
                    yield from item.secret_files()

    @model_validator(mode="before")
    @classmethod
    def _drop_empty_keys(cls, value: object) -> object:
        """Ignore known keys without a value, as when all their children are commented out."""
        if not isinstance(value, Mapping):
            return value
        known_keys = {field.alias or name for name, field in cls.model_fields.items()}
        return {
            key: item for key, item in value.items() if item is not None or key not in known_keys
        }

    @field_validator("*", mode="before")
    @classmethod
    def _normalize_text(cls, value: object, info: ValidationInfo) -> object:
        """Split text that is given for a list, and match a choice case-insensitively."""
        if not isinstance(value, str):
            return value
        field = cls.model_fields[str(info.field_name)]
        if get_origin(field.annotation) is Literal:
            return match_spelling(value, get_args(field.annotation))
        return split_list(value) if is_plain_list(field) else value
