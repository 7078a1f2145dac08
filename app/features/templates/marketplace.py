"""The catalog of job templates, both built in and published by namespaces.

A job created from a template records the template, its version and the supplied values in its tags,
so an installed template needs no record other than the job.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, Literal, TypeAlias
from urllib.parse import parse_qsl, quote, quote_plus, urlencode

from app.features.templates.everyday_words import everyday_words
from app.formats.definitions import read_yaml
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN, redacted_url
from engine.model.jobs.document import Defaults, parse_job
from engine.model.jobs.job import TEMPLATE_TAG, Document, Job, JobSpec, Webhook
from engine.model.templates.template import (
    FEATURED,
    PublishedTemplate,
    Template,
    VariableType,
    version_order,
)
from engine.model.templates.template_document import parse_template
from engine.model.templates.template_rendering import as_text, render_template
from engine.model.validation.texts import convert_texts

FOLDER: Final = Path(__file__).parents[3] / "data" / "templates"
LIBRARIES: Final = FOLDER / "lib"
_INCLUDE: Final = re.compile(r"^#include ([a-z0-9-]+\.sh)\n", re.MULTILINE)
VERSION_TAG: Final = "chronos-template-version"
VALUES_TAG: Final = "chronos-template-values"
TAGS: Final = (TEMPLATE_TAG, VERSION_TAG, VALUES_TAG)
REDACT_LENGTH_MIN: Final = 6
BUILT_IN: Final = ""
"""The namespace value of built-in templates, which belong to no namespace."""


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


@lru_cache(maxsize=1)
def built_in() -> tuple[CatalogEntry, ...]:
    """Return the templates that ship with Chronos, sorted by category and name."""
    return tuple(_read_entry(path) for path in sorted(FOLDER.glob("*/*.yaml")))


def _read_entry(path: Path) -> CatalogEntry:
    documents = read_yaml(path.read_text(encoding="utf-8"), path.name)
    versions = (parse_template(convert_texts(document, _with_libraries)) for document in documents)
    return CatalogEntry(BUILT_IN, tuple(versions))


def _with_libraries(script: str) -> str:
    """Replace each line `#include NAME.sh` with that shell library, so that a job needs no file."""
    return _INCLUDE.sub(lambda line: (LIBRARIES / line[1]).read_text(encoding="utf-8"), script)


@lru_cache(maxsize=4096)
def _read_published(published: PublishedTemplate) -> Template | None:
    """Parse a published template version, or return None if this release rejects it."""
    try:
        (document,) = read_yaml(published.text, is_kept=True)
        return parse_template(document)
    except (InvalidDocument, ValueError):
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


Index: TypeAlias = Mapping[tuple[str, str], CatalogEntry]
"""Templates indexed by namespace and `category/name`."""


def by_name(shelves: Iterable[CatalogEntry]) -> Index:
    """Index the template catalog for repeated lookups by namespace and name."""
    return {(shelf.namespace, shelf.newest.ref): shelf for shelf in shelves}


def find(index: Index, ref: str, namespace: str = BUILT_IN) -> CatalogEntry | None:
    """Look up a template, preferring the namespace's own to a built-in one."""
    return index.get((namespace, ref)) or index.get((BUILT_IN, ref))


def search(
    shelves: Iterable[CatalogEntry],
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
    matches = []
    for shelf in shelves:
        template = shelf.newest
        if namespace is not None and shelf.namespace not in (BUILT_IN, namespace):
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


# ---- jobs created from templates ----------------------------------------------------------------


def job_from_template(
    template: Template,
    values: Mapping[str, Any],
    *,
    namespace: str = "default",
    name: str = "",
    enabled: bool | None = None,
) -> Document:
    """Fill a template with validated values, and return the job tagged with its origin."""
    document = render_template(template, values) | {"namespace": namespace}
    if name:
        document["name"] = name
    if enabled is not None:
        document["enabled"] = enabled
    document["tags"] = {**(document.get("tags") or {}), **origin_tags(template, values)}
    return document


def origin_tags(template: Template, values: Mapping[str, Any]) -> dict[str, str]:
    """Return the tags that record which template and values a job was created from.

    Only values that differ from the defaults are stored, so that the job picks up improved defaults
    from later versions. Secrets are never stored, because tags are visible to everyone.
    """
    stored = {}
    for variable in template.variables:
        text = str(as_text(values[variable.name]))
        secret = variable.type is VariableType.SECRET or (
            variable.type is VariableType.URL and redacted_url(text) != text
        )
        if not secret and values[variable.name] != variable.default and text:
            stored[variable.name] = text
    tags = {TEMPLATE_TAG: template.ref, VERSION_TAG: template.version}
    return {**tags, VALUES_TAG: urlencode(stored)} if stored else tags


def stored_template_values(job: Job) -> dict[str, str]:
    """Return the template values that are stored in a job's tags."""
    return dict(parse_qsl(job.spec.tags.get(VALUES_TAG, ""), keep_blank_values=True))


@dataclass(frozen=True, slots=True)
class TemplateInstance:
    """A job created from a template. `catalog_entry` is None if the template no longer exists."""

    job: Job
    ref: str
    version: str
    catalog_entry: CatalogEntry | None

    @property
    def state(self) -> Literal["current", "upgradable", "version_unknown", "gone"]:
        """How the job's template version compares with the versions that are available."""
        if self.catalog_entry is None:
            return "gone"
        if self.catalog_entry.version(self.version) is None or not self.version:
            return "version_unknown"
        newest = version_order(self.catalog_entry.newest.version) or ()
        return "upgradable" if newest > (version_order(self.version) or ()) else "current"


def template_instance(job: Job, index: Index) -> TemplateInstance | None:
    """Return the template origin recorded in a job's tags, or None if there is none."""
    ref = job.spec.tags.get(TEMPLATE_TAG)
    if not ref:
        return None
    shelf = find(index, ref, job.namespace)
    return TemplateInstance(job, ref, job.spec.tags.get(VERSION_TAG, ""), shelf)


# ---- redaction ----------------------------------------------------------------------------------


def template_secrets(template: Template, values: Mapping[str, Any]) -> tuple[str, ...]:
    """Return all encodings of the secret template values, longest first, for redaction."""
    named = (
        variable.name for variable in template.variables if variable.type is VariableType.SECRET
    )
    encodings = {
        form for name in named if values.get(name) for form in _encodings(str(values[name]))
    }
    return tuple(sorted(encodings, key=len, reverse=True))


def _encodings(secret: str) -> tuple[str, ...]:
    """Return a secret as it appears in a header, URL path, query, form and JSON."""
    in_json = json.dumps(secret, ensure_ascii=False)[1:-1]
    return secret, quote(secret, "/%"), quote(secret, ""), quote_plus(secret), in_json


def redact_template_secrets(tree: Any, secrets: Sequence[str]) -> Any:
    """Return a document with the given secrets redacted from all of its strings.

    A very short secret is only redacted where it is the whole string, because redacting every "x"
    in a text would reveal the secret.
    """

    def redact(text: str) -> str:
        for secret in secrets:
            if len(secret) >= REDACT_LENGTH_MIN:
                text = text.replace(secret, HIDDEN)
        return HIDDEN if text in secrets else text

    return convert_texts(tree, redact)


def parse_template_job(
    document: Mapping[str, Any], secrets: Sequence[str], defaults: Defaults
) -> tuple[JobSpec, bool]:
    """Validate a job created from a template, as the write service will.

    Raises:
        InvalidDocument: the job is invalid. Fields are prefixed with `job.`, and secrets are
            redacted from the messages.
    """
    try:
        return parse_job(document, defaults=defaults)
    except InvalidDocument as error:
        raise InvalidDocument(
            Problem(
                f"job.{problem.field}",
                redact_template_secrets(problem.reason, secrets),
                redact_template_secrets(problem.hint, secrets),
            )
            for problem in error.problems
        ) from None


def unredacted_webhook(webhook: Webhook) -> Document:
    """Return a webhook with its secrets, for comparing and saving. Never display it."""
    auth = webhook.auth
    return {
        "url": webhook.url,
        "method": webhook.method,
        "headers": dict(webhook.headers),
        "body": webhook.body,
        "auth": None
        if auth is None
        else {
            "type": auth.type,
            "username": auth.username,
            "password": auth.password,
            "token": auth.token,
            "api_key": auth.api_key,
            "header": auth.header,
        },
        "success_codes": list(webhook.success_codes),
        "status_url": webhook.status_url,
        "connection": webhook.connection,
        "retry_codes": list(webhook.retry_codes),
        "follow_redirects": webhook.follow_redirects,
        "signing_keys": list(webhook.signing_keys),
    } | ({} if webhook.whole_response is None else {"whole_response": webhook.whole_response})
