"""Publishes custom job templates to a namespace, and withdraws them."""

from __future__ import annotations

from collections.abc import Collection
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
from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core.english import counted
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import TEMPLATE_TAG, VERSION_TAG, Document, Job
from engine.model.templates.template import SHARED, Template, template_id
from engine.model.templates.template_document import template_document
from engine.model.validation.names import NAME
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
        elif any(job.namespace == namespace for job in self._jobs_of(index, template.ref, SHARED)):
            reason = f"jobs in {namespace} use the template {template.ref} of {SHARED}"
        else:
            return None
        raise Refused("CONFLICT", reason, (Problem("name", reason, "choose another name"),))

    def compare(self, template: Template, *, namespace: str, actor: str) -> Comparison:
        """Check a document that may have been published before.

        Raises:
            InvalidDocument: as for `check`, or its version is published with other content.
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
        published = entry.version(template.version)
        if published is None:
            return Comparison(entry, is_published=False)
        reason = f"{template.version} is published, and published versions cannot be changed"
        if _digest(published) != _digest(template):
            hint = "use a higher version number; an earlier version needs a folder of its own"
            raise InvalidDocument([Problem("version", f"{reason}, nor can their code", hint)])
        if _without_code(published) != _without_code(template):
            raise InvalidDocument([Problem("version", reason, "use a higher version number")])
        return Comparison(entry, is_published=True)

    async def publish(
        self,
        template: Template,
        text: str,
        *,
        namespace: str,
        actor: str,
        request_id: str,
        is_demo: bool = False,
        along_with: Collection[str] = (),
    ) -> None:
        """Publish a checked template in a namespace. `text` is the YAML that was validated.

        The versions in `along_with` are not dropped to make room for it.

        Raises:
            InvalidDocument: its code was not uploaded.
            Refused: this version is already published.
        """
        if template.code:
            await self._gate.jobs.store_code(template.code, namespace, namespace, "")
        command = structs.replace(
            self._command(template, text, namespace), is_demo=is_demo or UNSET
        )
        index = self._index()
        entry = index.get((namespace, template.ref))
        if entry:
            if template.order < entry.newest.order:
                command = structs.replace(command, is_earlier=True)
            if len(entry.versions) >= VERSIONS_MAX:  # publishing drops the versions beyond these
                in_use = self.versions_in_use(template.ref, namespace)
                kept = sorted({template.version, *along_with, *in_use})
                command = structs.replace(command, in_use=tuple(kept))
        self._warn_about_reused_version(index, template, namespace)
        await self._gate.proposer.propose(command, actor, request_id)

    async def withdraw(
        self, ref: str, *, namespace: str, version: str = "", actor: str, request_id: str
    ) -> None:
        """Withdraw a custom template, or one version of it. Jobs created from it are kept.

        Raises:
            Refused: the namespace has no such template.
        """
        index = self._index()
        jobs = self._jobs_of(index, ref, namespace)
        if affected := [job for job in jobs if version in ("", job.spec.tags.get(VERSION_TAG))]:
            has_namesake = namespace != SHARED and (SHARED, ref) in index
            effect = f"now mean the {ref} of {SHARED}" if has_namesake else "are now refused"
            used = f"{ref} is used by {counted(len(affected), 'job')}"
            message = f"{used}. They keep running, but their documents {effect}"
            add_warning("template", (namespace, ref), "version", message)
        command = WithdrawTemplate(id=f"{namespace}/{ref}", version=version)
        await self._gate.proposer.propose(command, actor, request_id)

    def versions_in_use(self, ref: str, namespace: str) -> set[str]:
        """Return the versions of a custom template that the jobs of any namespace refer to."""
        jobs = self._jobs_of(self._index(), ref, namespace)
        return {job.spec.tags.get(VERSION_TAG, "") for job in jobs}

    def _warn_about_reused_version(self, index: Index, template: Template, namespace: str) -> None:
        """Warn if jobs refer to a withdrawn version that had this number."""
        jobs = self._jobs_of(index, template.ref, namespace)
        jobs = [job for job in jobs if job.spec.tags.get(VERSION_TAG) == template.version]
        if jobs:
            message = (
                f"a withdrawn {template.ref} {template.version} is still used by "
                f"{counted(len(jobs), 'job')}. If this one differs, applying their documents "
                "changes them; to avoid that, withdraw it and use another number"
            )
            add_warning("template", (namespace, template.ref), "version", message)

    def _jobs_of(self, index: Index, ref: str, namespace: str) -> list[Job]:
        """Return the jobs whose `ref` means the template of a namespace, or would if it existed."""

        def means_it(job: Job) -> bool:
            has_own_template = (job.namespace, ref) in index
            return job.namespace == namespace or (namespace == SHARED and not has_own_template)

        named = (job for job in self._view.jobs() if job.spec.tags.get(TEMPLATE_TAG) == ref)
        return [job for job in named if means_it(job)]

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


def _without_code(template: Template) -> Document:
    """Return a template's document without its code, which may name another commit."""
    return template_document(replace(template, code=None))
