"""The catalog of job templates, both built in and published by namespaces."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from functools import lru_cache
from pathlib import Path
from typing import Final

from app.features.templates.everyday_words import everyday_words
from app.formats.definitions import read_yaml
from engine.core.errors import InvalidDocument, Problem
from engine.model.templates.template import (
    FEATURED,
    SHARED,
    PublishedTemplate,
    Template,
    version_order,
)
from engine.model.templates.template_document import parse_template
from engine.model.validation.hints import one_of
from engine.model.validation.texts import convert_texts, texts_in

FOLDER: Final = Path(__file__).parents[3] / "data" / "templates"
LIBRARIES: Final = FOLDER / "lib"
_INCLUDE: Final = re.compile(r"^#include ([a-z0-9-]+\.sh)\n", re.MULTILINE)
BUILT_IN: Final = ""
"""The namespace value of built-in templates, which belong to no namespace."""
_PLANNED: Final[ContextVar[tuple[tuple[str, Template], ...]]] = ContextVar("planned", default=())


@dataclass(frozen=True, slots=True)
class CatalogEntry:
    """A template with all its versions, newest first. `namespace` is empty if built in."""

    namespace: str
    versions: tuple[Template, ...]
    published: tuple[PublishedTemplate, ...] = ()

    @property
    def newest(self) -> Template:
        """The latest version of the template."""
        return self.versions[0]

    def version(self, number: str) -> Template | None:
        """Return a version of the template, or the newest one if `number` is empty."""
        if not number:
            return self.newest
        return next((template for template in self.versions if template.version == number), None)

    def news(self, old: str, new: str) -> list[dict[str, str]]:
        """Return the release notes of the versions after `old`, up to and including `new`."""
        first, last = (version_order(number) or () for number in (old, new))
        return [
            {"version": template.version, "changes": template.changes}
            for template in self.versions
            if first < template.order <= last
        ]


@lru_cache(maxsize=1)
def built_in() -> tuple[CatalogEntry, ...]:
    """Return the templates that ship with Chronos, sorted by category and name."""
    return tuple(_read_entry(path) for path in sorted(FOLDER.glob("*/*.yaml")))


def _read_entry(path: Path) -> CatalogEntry:
    documents = read_yaml(path.read_text(encoding="utf-8"), path.name)
    return CatalogEntry(BUILT_IN, tuple(map(read_template, documents)))


def read_template(document: object) -> Template:
    """Parse a template, and replace each line `#include NAME.sh` with that shell library.

    Raises:
        InvalidDocument: the template is invalid, or includes a library that does not exist.
    """
    InvalidDocument.raise_if_any(
        [
            Problem(path, f"includes {name}, which does not exist", one_of(name, _libraries()))
            for path, text in texts_in(document)
            for name in _INCLUDE.findall(text)
            if name not in _libraries()
        ]
    )
    return parse_template(convert_texts(document, _with_libraries))


@lru_cache(maxsize=1)
def _libraries() -> dict[str, str]:
    return {path.name: path.read_text(encoding="utf-8") for path in sorted(LIBRARIES.glob("*.sh"))}


def _with_libraries(script: str) -> str:
    def library(line: re.Match[str]) -> str:
        return _with_libraries(_libraries()[line[1]]) if line[1] in _libraries() else line[0]

    return _INCLUDE.sub(library, script)


@lru_cache(maxsize=4096)
def _read_published(published: PublishedTemplate) -> Template | None:
    """Parse a published template version, or return None if this release rejects it."""
    try:
        (document,) = read_yaml(published.text, is_kept=True)
        # A stored version stays readable even if it names a library that does not exist.
        return parse_template(convert_texts(document, _with_libraries))
    except InvalidDocument, ValueError:
        return None


def catalogue(published: Iterable[Sequence[PublishedTemplate]]) -> list[CatalogEntry]:
    """Return all job templates: the built-in ones first, then published ones by namespace."""
    shelves = list(built_in())
    for versions in published:
        read = [
            (version, template) for version in versions if (template := _read_published(version))
        ]
        if read:
            records, templates = zip(*read, strict=True)
            shelves.append(CatalogEntry(versions[0].namespace, templates, records))
    return shelves


type Index = Mapping[tuple[str, str], CatalogEntry]
"""Templates indexed by namespace and `category/name`."""


def by_name(shelves: Iterable[CatalogEntry]) -> Index:
    """Index the template catalog for repeated lookups by namespace and name."""
    return {(shelf.namespace, shelf.newest.ref): shelf for shelf in shelves}


def find(index: Index, ref: str, namespace: str = BUILT_IN) -> CatalogEntry | None:
    """Look up a template: the namespace's own, or else a built-in one, or else a shared one."""
    return index.get((namespace, ref)) or index.get((BUILT_IN, ref)) or index.get((SHARED, ref))


@contextmanager
def planned_templates(templates: Iterable[tuple[str, Template]]) -> Iterator[None]:
    """Let the dry runs in a block refer to unpublished versions, each given with its namespace."""
    token = _PLANNED.set(tuple(templates))
    try:
        yield
    finally:
        _PLANNED.reset(token)


def with_planned(index: Index) -> Index:
    """Return an index that also has the versions of `planned_templates`."""
    entries = dict(index)
    for namespace, template in _PLANNED.get():
        entry = entries.get((namespace, template.ref), CatalogEntry(namespace, ()))
        entries[namespace, template.ref] = replace(entry, versions=(template, *entry.versions))
    return entries


def search(
    shelves: Sequence[CatalogEntry],
    *,
    q: str = "",
    category: str = "",
    tag: str = "",
    namespace: str | None = None,
) -> list[CatalogEntry]:
    """Return the templates that contain every word of `q`, best match first.

    A match in the name or title ranks above one in a tag, which ranks above one in the description.
    Among equal matches, featured templates come first, and then the order is by category and name.
    """
    words = q.casefold().split()
    matches, index = [], by_name(shelves)
    for shelf in shelves:
        template = shelf.newest
        is_usable = namespace is None or find(index, template.ref, namespace) is shelf
        if not (is_usable or shelf.namespace == BUILT_IN):
            continue
        if (category and template.category != category) or (tag and tag not in template.tags):
            continue
        weights = [_match_score(template, word) for word in words]
        if all(weights):
            rank = (-sum(weights), FEATURED not in template.tags, template.ref, shelf.namespace)
            matches.append((rank, shelf))
    return [shelf for _, shelf in sorted(matches, key=lambda match: match[0])]


def _match_score(template: Template, word: str) -> int:
    if word in f"{template.name} {template.title}".casefold():
        return 4
    if any(word in tag.casefold() for tag in template.tags):
        return 2
    others = everyday_words(template.category, template.tags)
    return int(word in f"{template.category} {template.description} {others}".casefold())
