"""Validates documents of all kinds together, and then writes them in the order of their use."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from app.api.merge import changed_values
from app.api.resources import planned_change
from app.features.resources.separate_kinds import PLANNERS, Change
from app.features.sql.saved_queries import title_of
from app.features.templates.marketplace import (
    by_name,
    catalogue,
    find,
    planned_templates,
    with_planned,
)
from app.formats.workflow_text import SOURCE, workflow_source_text
from app.node.services import Services
from app.writes.job_plan import JobWriter, PlannedJob, plan_jobs
from app.writes.policies import PolicyViolationError, merge_violations
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import sub_request_id
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.references import is_local, parse_vault_reference
from engine.model.document_keys import job_fields
from engine.model.jobs.job import TEMPLATE_TAG, VERSION_TAG, WORKFLOW, Document, JobSpec
from engine.model.jobs.job_document import job_document
from engine.model.kinds import KINDS
from engine.model.references import JOB_REFERENCES
from engine.model.templates.template import Template
from engine.model.workflows.workflow_document import as_workflow

JOB_KINDS: Final = ("job", WORKFLOW)
"""Document kinds that are stored as jobs."""


def kind_of(document: Document) -> Any:
    """Return the kind of a document, which has not been validated yet."""
    return document.get("kind", "job")


def name_of(document: Document) -> str:
    """Return a document's name, prefixed with its namespace unless its kind is global."""
    kind, name = KINDS.get(kind_of(document)), document.get("name")
    if kind_of(document) == "calendar" or (kind and kind.is_global):
        return str(kind.name_in(document) if kind else name)
    category = f"{document.get('category')}/" if kind_of(document) == "template" else ""
    return f"{document.get('namespace') or 'default'}/{category}{name}"


def key_of(kind: str, name: str) -> str:
    """Return the text by which documents refer to each other, such as `secret/default/token`."""
    return f"{'job' if kind in JOB_KINDS else kind}/{name.removeprefix('/')}"


class ApplyPlan:
    """The changes that a list of documents makes. Call `validate`, and then `write`.

    Args:
        services: the node's services, as the caller sees them.
        documents: the documents, each with a known kind.
        planned: `KIND/NAME` of the documents that earlier requests will have written.
        actor: the caller.
        request_id: the request's idempotency ID.
    """

    def __init__(
        self,
        services: Services,
        documents: Sequence[Document],
        planned: Collection[str],
        actor: str,
        request_id: str,
    ):
        self.results: dict[int, str] = {}
        """`created`, `updated` or `unchanged`, by the index of the document."""
        self.missing: dict[int, list[str]] = {}
        """`KIND/NAME` of what each job refers to, but is neither stored nor in the documents."""
        self._services = services
        self._documents = [_without_derived_values(services, document) for document in documents]
        self._actor = actor
        self._request_id = request_id
        self._keys = {key_of(kind_of(document), name_of(document)) for document in documents}
        self._keys.update(key_of(*key.partition("/")[::2]) for key in planned)
        self._changes: dict[int, Change] = {}
        self._jobs: dict[int, PlannedJob] = {}
        self._problems: list[Problem] = []
        self._violations: list[PolicyViolationError] = []

    async def validate(self, *, dry_run: bool) -> None:
        """Check all documents and the references between them, and compute `results`.

        Raises:
            InvalidDocument: lists every problem, with fields such as `documents[3].schedule`.
            Refused: the caller lacks a permission, a policy denies a document, or a job refers to
                something that does not exist.
        """
        with self._collecting(self._resource_field):
            await self._apply_resources(dry_run=True)
            self._problems += self._redacted_secrets()
        for index in self._indexes(PLANNERS):
            with self._collecting(f"documents[{index}].{{}}".format):
                fields = dict(self._documents[index])
                planner = PLANNERS[fields.pop("kind")]
                change = self._changes[index] = await planner(self._services, fields, self._actor)
                self.results[index] = change.result
        with self._collecting(self._job_field), planned_templates(self._templates()):
            await self._plan_jobs(dry_run=dry_run)
        if self._problems:
            raise InvalidDocument(self._problems)
        if self._violations:
            raise merge_violations(self._violations)
        self.missing = {index: keys for index in self._jobs if (keys := self._missing_keys(index))}
        # A preview may come before the secrets and other resources are provided.
        if self.missing and not dry_run:
            missing = tuple(
                Problem(
                    f"documents[{index}]",
                    f"there is no {key.replace('/', ' ', 1)}",
                    "create it first",
                )
                for index, keys in self.missing.items()
                for key in keys
            )
            raise Refused("CONFLICT", f"{missing[0].field}: {missing[0].reason}", missing)

    async def write(self) -> None:
        """Write the resources atomically, then calendars and templates, and then the jobs."""
        await self._apply_resources(dry_run=False)
        for index, change in sorted(self._changes.items(), key=lambda item: item[1].order):
            if change.result != "unchanged":
                await change.write(request_id=sub_request_id(self._request_id, f"document{index}"))
        if self._jobs:
            writer = JobWriter(self._services.gate, self._actor, self._request_id)
            outcomes = await writer.write([*self._jobs.values()])
            self.results |= zip(self._jobs, (result for _, result in outcomes), strict=True)

    def repeats_secret(self, index: int) -> bool:
        return index in self._jobs and self._jobs[index].repeats_secret

    def upgrade(self, index: int) -> Document | None:
        """Return the versions and release notes, if a job gets another version of its template."""
        _, before, after = self._jobs.get(index, (None, None, None))
        if before is None or after is None:
            return None
        ref = after.spec.tags.get(TEMPLATE_TAG)
        old, new = (job.spec.tags.get(VERSION_TAG, "") for job in (before, after))
        if not ref or ref != before.spec.tags.get(TEMPLATE_TAG) or old == new:
            return None
        with planned_templates(self._templates()):
            known = with_planned(by_name(catalogue(self._services.view.templates())))
        entry = find(known, ref, after.namespace)
        news = entry.news(old, new) if entry else []
        return {"template": ref, "from_version": old, "to_version": new, "news": news}

    def _templates(self) -> list[tuple[str, Template]]:
        changes = (change for change in self._changes.values() if change.result != "unchanged")
        return [change.template for change in changes if change.template]

    def changed_values(self, index: int) -> list[Document]:
        """Return the values of a stored job that its document changes."""
        _, before, after = self._jobs.get(index, (None, None, None))
        if before is None or after is None:
            return []
        return changed_values(job_document(before), job_document(after))

    def details(self, index: int) -> Document:
        """Return the stored document as `before`, and what would replace it as `after`."""
        if change := self._changes.get(index):
            return {"before": change.before, "after": change.after}
        if index not in self._jobs:
            return planned_change(self._services, self._documents[index])
        _, before, after = self._jobs[index]
        return {"before": job_document(before) if before else None, "after": job_document(after)}

    def _indexes(self, kinds: Collection[str]) -> list[int]:
        return [index for index, item in enumerate(self._documents) if kind_of(item) in kinds]

    @contextmanager
    def _collecting(self, locate: Callable[[str], str]) -> Iterator[None]:
        """Record the problems that a block raises. `locate` gives each its path in the request."""

        def located(problems: Sequence[Problem]) -> list[Problem]:
            return [replace(problem, field=locate(problem.field)) for problem in problems]

        try:
            yield
        except InvalidDocument as error:
            self._problems += located(error.problems)
        except PolicyViolationError as error:
            self._violations.append(error.with_problems(located(error.problems)))

    async def _apply_resources(self, *, dry_run: bool) -> None:
        indexes = self._indexes(KINDS)
        results = await self._services.gate.resources.apply(
            [(KINDS[self._documents[index]["kind"]], self._documents[index]) for index in indexes],
            actor=self._actor,
            request_id=sub_request_id(self._request_id, "others"),
            dry_run=dry_run,
            jobs=[key.removeprefix("job/") for key in self._keys if key.startswith("job/")],
        )
        self.results |= zip(indexes, results, strict=True)

    def _resource_field(self, field: str) -> str:
        match = re.match(r"\[(\d+)\](.*)", field)
        return f"documents[{self._indexes(KINDS)[int(match[1])]}]{match[2]}" if match else field

    def _redacted_secrets(self) -> Iterator[Problem]:
        for index in self._indexes(KINDS):
            document = self._documents[index]
            for field in KINDS[document["kind"]].secret_fields:
                if document.get(field) == HIDDEN and self.results[index] == "created":
                    reason = "is redacted, and nothing is stored for it"
                    hint = "provide the secret's actual value"
                    yield Problem(f"documents[{index}].{field}", reason, hint)

    async def _plan_jobs(self, *, dry_run: bool) -> None:
        """Validate the jobs. One whose calendar is not stored yet is validated without it."""
        indexes = self._indexes(JOB_KINDS)
        documents = [job_fields(self._documents[index]) for index in indexes]
        calendars = [
            document.pop("calendar") if self._is_new_calendar(document.get("calendar")) else ""
            for document in documents
        ]
        plan = await plan_jobs(self._services.gate, documents, self._actor, dry_run=dry_run)
        jobs = plan.accepted_jobs(lambda position: f"documents[{indexes[position]}]")
        for index, calendar, job in zip(indexes, calendars, jobs, strict=True):
            self._jobs[index] = _with_calendar(job, calendar) if calendar else job
            self.results[index] = self._jobs[index].result

    def _is_new_calendar(self, name: object) -> bool:
        is_planned = isinstance(name, str) and f"calendar/{name}" in self._keys
        return is_planned and self._services.view.calendar(str(name)) is None

    def _job_field(self, field: str) -> str:
        """Give a problem of a `kind: workflow` document the path that its author wrote."""
        match = re.match(r"documents\[(\d+)\]\.dispatch\.workflow\.(.+)", field)
        if match is None or kind_of(self._documents[int(match[1])]) != WORKFLOW:
            return field
        return f"documents[{match[1]}].{match[2]}"

    def _missing_keys(self, index: int) -> list[str]:
        # A job may use a secret that its author may not read, so this is not the caller's view.
        view, job = self._services.context.view, self._jobs[index].after
        return [
            key_of(kind, name)
            for kind, name in (_references(job.spec) if self.results[index] != "unchanged" else ())
            if (view.job(name) if kind == "job" else view.resource(f"{kind}/{name}")) is None
            and key_of(kind, name) not in self._keys
        ]


def _references(spec: JobSpec) -> Iterator[tuple[str, str]]:
    """Yield the kind and name of everything that must exist before a job can be saved."""
    yield from (("job", name) for name in spec.depends_on)
    for kind, names_in in JOB_REFERENCES.items():
        for name in names_in(spec):
            if kind != "secret" or not (is_local(name) or parse_vault_reference(name)):
                yield kind, name


def _with_calendar(job: PlannedJob, calendar: str) -> PlannedJob:
    spec = structs.replace(job.after.spec, calendar=calendar)
    version = job.before.version + 1 if job.before else 1
    after = structs.replace(job.after, spec=spec, version=version)
    return PlannedJob(job.document | {"calendar": calendar}, job.before, after)


def _without_derived_values(services: Services, document: Document) -> Document:
    """Undo what reading added to a document, so that applying it again is not an edit.

    That is the generated text of a workflow, and the default title of a query.
    """
    kind, name = kind_of(document), name_of(document)
    if kind == WORKFLOW and (job := services.view.job(name)) and job.spec.is_workflow:
        stored = as_workflow(job_document(job))
        if document.get(SOURCE) == workflow_source_text(stored):
            return document | {SOURCE: stored.get(SOURCE, "")}
    if kind == "query" and document.get("title") == title_of(str(document.get("name"))):
        query = services.view.resource(f"query/{name}")
        if query and "title" not in query.body:
            return document | {"title": ""}
    return document
