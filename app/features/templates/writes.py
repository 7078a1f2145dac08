"""Publishes custom job templates to a namespace, and withdraws them."""

from __future__ import annotations

from dataclasses import replace
from typing import NamedTuple

from msgspec import UNSET, structs

from app.features.templates.marketplace import (
    BUILT_IN,
    CatalogEntry,
    Index,
    by_name,
    catalogue,
    find,
)
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import TEMPLATE_TAG, VERSION_TAG, Job
from engine.model.templates.template import SHARED, Template, template_id, version_order
from engine.model.templates.template_document import template_document
from engine.model.validation.reader import NAME
from engine.state.messages.templates import PublishTemplate, WithdrawTemplate
from engine.state.rules.templates import VERSIONS_MAX


class Comparison(NamedTuple):
    """How a document relates to its template's `entry`, which is None for a new template."""

    entry: CatalogEntry | None
    is_published: bool


class TemplateWrites:
    """Write operations on a namespace's custom job templates."""

    def __init__(self, gate: Gate):
        self._gate = gate
        self._view = gate.view

    def check(self, template: Template, *, namespace: str, actor: str) -> CatalogEntry | None:
        """Check that a caller may use a template's name, and return the versions that it has.

        Raises:
            InvalidDocument: the namespace's name is invalid.
            Refused: the caller lacks a permission, or the name is taken.
        """
        if not NAME.match(namespace):
            hint = "letters, digits, . _ -"
            raise InvalidDocument(
                [Problem("namespace", f"{namespace!r} is not a valid name", hint)]
            )
        self._gate.proposer.check(self._command(template, "", namespace), actor)
        index = self._index()
        entry = find(index, template.ref, namespace)
        # A custom template that is older than a built-in one of its name still gets new versions.
        if entry is None or entry.namespace == namespace:
            return entry
        if entry.namespace == BUILT_IN:
            reason = f"{template.ref} is the name of a built-in template"
        elif any(job.namespace == namespace for job in self._jobs_of(index, entry)):
            reason = f"jobs in {namespace} use the template {template.ref} of {SHARED}"
        else:
            return None
        raise Refused("CONFLICT", reason, (Problem("name", reason, "choose another name"),))

    def compare(self, template: Template, *, namespace: str, actor: str) -> Comparison:
        """Check a document that may have been published before.

        Raises:
            InvalidDocument: as for `check`, or it differs and its version is not a later one.
            Refused: the caller lacks a permission.
        """
        try:
            entry = self.check(template, namespace=namespace, actor=actor)
        except Refused as error:
            if error.code != "CONFLICT":
                raise
            raise InvalidDocument(error.problems) from None
        if entry is None:
            return Comparison(None, is_published=False)
        same_version = entry.version(template.version)
        if same_version and _has_same_content(same_version, template):
            return Comparison(entry, is_published=True)
        if (version_order(template.version) or ()) <= (version_order(entry.newest.version) or ()):
            newest = entry.newest.version
            reason = f"{newest} is published, and published versions cannot be changed"
            if same_version and _digest(same_version) != _digest(template):
                reason += ", nor can their code"
            raise InvalidDocument([Problem("version", reason, "use a higher version number")])
        return Comparison(entry, is_published=False)

    async def publish(
        self,
        template: Template,
        text: str,
        *,
        namespace: str,
        actor: str,
        request_id: str,
        is_demo: bool = False,
    ) -> None:
        """Publish a checked template in a namespace. `text` is the YAML that was validated.

        Raises:
            InvalidDocument: its code was not uploaded.
            Refused: this or a later version is already published.
        """
        if template.code:
            await self._gate.jobs.store_code(template.code, namespace, namespace)
        in_use: set[str] = set()
        entry = self._index().get((namespace, template.ref))
        drops_a_version = entry is not None and len(entry.versions) >= VERSIONS_MAX
        if drops_a_version and self._gate.level.rules.keeps_used_template_versions:
            in_use = self.versions_in_use(template.ref, namespace)
        command = structs.replace(
            self._command(template, text, namespace),
            is_demo=is_demo or UNSET,
            in_use=tuple(sorted(in_use)),
        )
        await self._gate.proposer.propose(command, actor, request_id)

    async def withdraw(
        self, ref: str, *, namespace: str, version: str = "", actor: str, request_id: str
    ) -> None:
        """Withdraw a custom template, or one version of it. Jobs created from it are kept.

        Raises:
            Refused: the namespace has no such template.
        """
        command = WithdrawTemplate(id=f"{namespace}/{ref}", version=version)
        await self._gate.proposer.propose(command, actor, request_id)

    def versions_in_use(self, ref: str, namespace: str) -> set[str]:
        """Return the versions of a custom template that the jobs of any namespace refer to."""
        index = self._index()
        jobs = self._jobs_of(index, index[namespace, ref]) if (namespace, ref) in index else []
        return {job.spec.tags.get(VERSION_TAG, "") for job in jobs}

    def _jobs_of(self, index: Index, entry: CatalogEntry) -> list[Job]:
        ref = entry.newest.ref
        named = (job for job in self._view.jobs() if job.spec.tags.get(TEMPLATE_TAG) == ref)
        return [job for job in named if find(index, ref, job.namespace) is entry]

    def _index(self) -> Index:
        return by_name(catalogue(self._view.templates()))

    def _command(self, template: Template, text: str, namespace: str) -> PublishTemplate:
        return PublishTemplate(
            id=template_id(namespace, template.category, template.name),
            version=template.version,
            text=text,
            code=_digest(template) or UNSET,
        )


def _digest(template: Template) -> str:
    return template.code.digest if template.code else ""


def _has_same_content(first: Template, second: Template) -> bool:
    """Compare two templates. The same code at another commit is no difference."""
    one, other = (template_document(replace(each, code=None)) for each in (first, second))
    return one == other and _digest(first) == _digest(second)
