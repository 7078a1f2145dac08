"""Publishes the templates of a commit. One that is invalid affects no other document."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import NamedTuple

from app.features.gitops.errors import with_source_file
from app.features.gitops.job_code import CodePacker
from app.features.gitops.plan import CommitDocument, Plan, templates_of
from app.features.templates.marketplace import CatalogEntry, read_template
from app.features.templates.writes import TemplateWrites
from app.formats.document import write_yaml
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id
from engine.guard.caller import Caller
from engine.model.ownership import REPOSITORY_PREFIX
from engine.model.resource import REPOSITORY
from engine.model.templates.template import PublishedTemplate, Template, version_order


class NewVersion(NamedTuple):
    """A valid version of a template that is not published yet."""

    source: CommitDocument
    namespace: str
    template: Template
    text: str


class TemplateSync:
    """Brings the templates of one repository in line with a commit.

    Attributes:
        new: the versions to publish, oldest first.
        problems: why the other documents are not published.
    """

    def __init__(self, gate: Gate, plan: Plan, actor: Caller, *, is_catalogue: bool):
        self._view = gate.view
        self._writes = gate.writer(TemplateWrites)
        self._plan = plan
        self._actor = actor
        self._is_catalogue = is_catalogue
        self.new: list[NewVersion] = []
        self.problems: list[Problem] = [*plan.template_problems]

    async def check(self, packer: CodePacker) -> None:
        """Pack the code of the commit's templates, and find out which versions are new."""
        if self._is_catalogue and not (self._plan.templates or self.problems):
            self._plan.warn("the catalogue has no template; check its branch and its path")
        packed = replace(self._plan, wanted=dict(self._plan.templates))
        self.problems += await packer.pack(packed)
        for source in sorted(packed.wanted.values(), key=_order):
            with self._containing(source):
                await asyncio.to_thread(self._check_document, source)

    def _check_document(self, source: CommitDocument) -> None:
        fields = {
            name: value
            for name, value in source.document.items()
            if name not in ("kind", "namespace")
        }
        namespace, text = str(source.document.get("namespace") or "default"), write_yaml(fields)
        if len(text.encode()) > limits.TEMPLATE_TEXT.maximum:
            raise InvalidDocument(
                [Problem("", limits.TEMPLATE_TEXT.reason, limits.TEMPLATE_TEXT.hint)]
            )
        template = read_template(fields)
        entry, is_published = self._writes.compare(template, namespace=namespace, actor=self._actor)
        if is_published:
            return
        if entry and (owner := self._other_owner(entry)):
            reason = f"{template.ref} was published by {owner}"
            raise InvalidDocument([Problem("name", reason, "rename it, or withdraw that template")])
        self.new.append(NewVersion(source, namespace, template, text))

    def _other_owner(self, entry: CatalogEntry) -> str:
        """Return who else owns a template. A team's repository can take over from a user."""
        publisher = entry.published[0].published_by
        if publisher == str(self._actor):
            return ""
        if not publisher.startswith(REPOSITORY_PREFIX):
            return publisher if self._is_catalogue else ""
        name = publisher.removeprefix(REPOSITORY_PREFIX)
        return f"the repository {name}" if self._view.resource(f"{REPOSITORY}//{name}") else ""

    def removed(self) -> list[PublishedTemplate]:
        """Return the unused versions of the templates that the commit has removed or reverted."""
        if self.problems:  # a file with a mistake may be meant to define one of them
            return []
        sources = sorted(self._plan.templates.values(), key=_order)
        newest = {_template_id(source): _order(source) for source in sources}
        unused = []
        for each in templates_of(self._view, str(self._actor).removeprefix(REPOSITORY_PREFIX)):
            ref = f"{each.category}/{each.name}"
            if (version_order(each.version) or ()) <= newest.get(f"{each.namespace}/{ref}", ()):
                continue  # a file need not keep its earlier versions
            if each.version in self._writes.versions_in_use(ref, each.namespace):
                self._plan.warn(f"{ref} {each.version} is removed, but stays while jobs use it")
            else:
                unused.append(each)
        return unused

    async def publish(self) -> None:
        for source, namespace, template, text in self.new:
            defined = self._plan.templates.values()
            siblings = [each for each in defined if _template_id(each) == _template_id(source)]
            with self._containing(source):
                await self._writes.publish(
                    template,
                    text,
                    namespace=namespace,
                    actor=self._actor,
                    request_id=new_request_id(),
                    along_with=[str(each.document.get("version")) for each in siblings],
                )

    async def withdraw_removed(self) -> None:
        for each in await asyncio.to_thread(self.removed):
            await self._writes.withdraw(
                f"{each.category}/{each.name}",
                namespace=each.namespace,
                version=each.version,
                actor=self._actor,
                request_id=new_request_id(),
            )

    @contextmanager
    def _containing(self, source: CommitDocument) -> Iterator[None]:
        """Record why a block refuses a document, and go on."""
        try:
            yield
        except (InvalidDocument, Refused) as error:
            problems = error.problems or [Problem("", str(error))]
            self.problems += [with_source_file(problem, [source]) for problem in problems]


def _template_id(source: CommitDocument) -> str:
    return source.name.rpartition(" ")[0]


def _order(source: CommitDocument) -> tuple[int, ...]:
    return version_order(str(source.document.get("version"))) or ()
