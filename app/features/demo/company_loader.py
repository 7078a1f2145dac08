"""Loads the demo company through the write service, as the caller."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from dataclasses import replace
from typing import Any, Final

from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from analytics.demo.generator import company_history
from app.api.deps import actor_of, services_of
from app.api.problems import Refusal
from app.api.routing import check
from app.features.calendars.closures import resolve
from app.features.calendars.writes import CalendarWrites
from app.features.demo.company import TEMPLATE_NAMESPACE, Company, read_company
from app.features.demo.company_activity import BACKUP, CompanyActivity
from app.features.demo.history import import_history, with_load_reports
from app.features.demo.ownership import demo_job, is_demo_calendar, is_demo_template
from app.features.demo.sales_loader import SalesLoader
from app.features.demo.schemas import DemoHistory, DemoLoaded
from app.features.templates.writes import TemplateWrites
from engine.core.clock import to_datetime
from engine.core.errors import Problem
from engine.core.ids import sub_request_id
from engine.model.calendar import YEARS_AHEAD, YEARS_BEHIND
from engine.model.demo import COMPANY_NAMESPACES, TAGS, is_demo_job, is_demo_resource
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.kinds.bin import KEY
from engine.model.resource import BIN, Resource
from engine.model.templates.template import PublishedTemplate

PERMISSIONS: Final = (
    *("job:read", "job:update", "job:trigger", "execution:read", "execution:create"),
    *("execution:replay", "event:create", "backfill:create", "pause:create"),
    "template:create",
)
"""Permissions that loading needs in each namespace, besides those to create jobs and resources."""
AFTER_JOBS: Final = ("trigger", "policy")
"""Kinds that are saved after the jobs. The policy would otherwise warn the caller about one."""


class CompanyLoader:
    """Creates the parts of the demo company that are missing. Existing parts are not changed."""

    def __init__(self, request: Request, key: str, base_url: str):
        self._request = request
        self._services = services_of(request)
        self._actor = actor_of(request)
        self._key = key
        self._base_url = base_url
        self._gate = self._services.gate
        # Not limited to the caller, so that a name is never taken over because it is hidden.
        self._view = self._gate.view

    async def load(self, days: int) -> DemoLoaded:
        """Load the company with this many days of history.

        Raises:
            Refused: the caller lacks a permission, or a policy denies a job or resource.
            Refusal: CONFLICT, if a user's own job, resource or namespace has one of the names.
            NotReady: the company's first runs did not finish. Loading again continues from there.
        """
        services = self._services
        for namespace in COMPANY_NAMESPACES:
            for permission in PERMISSIONS:
                check(self._request, permission, namespace)
        check(self._request, "calendar:update", everywhere=True)
        await self._gate.proposer.barrier()
        now_us = services.clock.now_us()
        company = await run_in_threadpool(read_company, self._view, self._base_url, now_us)
        sales = SalesLoader(services, self._actor, self._key, days)
        company.jobs.extend(await sales.documents(now_us))
        jobs = [job for job in company.jobs if self._view.job(_full_name(job)) is None]
        resources = [item for item in company.resources if self._stored(item) is None]
        await self._validate(jobs, resources)
        self._reject_name_conflicts(company)

        await self._save(company, [item for item in resources if item["kind"] not in AFTER_JOBS])
        await self._save_calendars_and_template(company)
        if jobs:
            await sales.store_first_code()
            await self._gate.jobs.create(jobs, **self._write("jobs"))
        await self._save(company, [item for item in resources if item["kind"] in AFTER_JOBS])

        pipeline = asyncio.create_task(sales.record_nights())
        try:
            history = await self._load_history(company, days)
            await pipeline
        finally:
            pipeline.cancel()
        return {
            "created": len(jobs),
            "namespace": COMPANY_NAMESPACES[0],
            "namespaces": list(COMPANY_NAMESPACES),
            "history": history,
        }

    async def _load_history(self, company: Company, days: int) -> DemoHistory:
        """Import the synthetic runs, and start the real ones."""
        services = self._services
        job = demo_job(services, BACKUP)
        runs = await run_in_threadpool(
            company_history, company.history_namespaces, job.created_at, days
        )
        last_backup = next(run for run in reversed(runs) if run.name == job.name)
        runs.remove(last_backup)  # it is reported by a ping instead, so that it opens an incident
        runs = await run_in_threadpool(with_load_reports, services, job, runs)
        activity = CompanyActivity(services, self._actor, self._key, self._base_url)
        await activity.start(last_backup)
        history = await import_history(services, job, runs, days, self._actor, self._key)
        await activity.finish()
        return history

    async def _validate(self, jobs: list[Document], resources: list[Document]) -> None:
        """Check the documents, the caller's permissions and the policies, without writing."""
        options: dict[str, Any] = self._write("dry-run") | {"dry_run": True}
        if resources:
            documents = [(KINDS[item["kind"]], item) for item in resources]
            await self._gate.resources.apply(documents, **options)
        if jobs:
            # A job is validated against its calendar, which may not exist yet.
            documents_without_calendar = [
                {field: value for field, value in job.items() if field != "calendar"}
                for job in jobs
            ]
            await self._gate.jobs.create(documents_without_calendar, **options)

    def _reject_name_conflicts(self, company: Company) -> None:
        if names := list(dict.fromkeys(self._conflicting_names(company))):
            problems = [
                Problem("company", f"the demo needs the name of your {name}", "rename or delete it")
                for name in names
            ]
            message = f"the {names[0]} already exists and is not part of the demo"
            raise Refusal("CONFLICT", message, problems)

    def _conflicting_names(self, company: Company) -> Iterator[str]:
        view = self._view
        for document in company.resources:
            if (stored := self._stored(document)) and not is_demo_resource(stored):
                yield f"{stored.kind} {_full_name(document)}"
        # A namespace exists as soon as something is in it, even if it was never declared.
        undeclared = {name for name in COMPANY_NAMESPACES if not self._stored(_namespace(name))}
        in_use = {job.namespace for job in view.jobs() if not is_demo_job(job)}
        in_use |= {item.namespace for item in view.resources() if not is_demo_resource(item)}
        yield from (f"namespace {name}" for name in sorted(undeclared & in_use))
        for name in map(_full_name, company.jobs):
            if (job := view.job(name)) and not is_demo_job(job):
                yield f"job {name}"
        for name in (calendar.name for calendar in company.calendars):
            if (calendar := view.calendar(name)) and not is_demo_calendar(calendar):
                yield f"calendar {name}"
        if not all(map(is_demo_template, self._published_versions(company))):
            yield f"template {company.templates[0][0].ref}"

    async def _save(self, company: Company, resources: list[Document]) -> None:
        for document in resources:
            kind, name = document["kind"], _full_name(document)
            own = TAGS | ({KEY: company.bin_keys[name]} if kind == BIN else {})
            await self._gate.resources.save(
                KINDS[kind], document, if_version=0, own=own, **self._write(f"{kind}/{name}")
            )

    async def _save_calendars_and_template(self, company: Company) -> None:
        year = to_datetime(self._services.clock.now_us()).year
        for calendar in company.calendars:
            if self._view.calendar(calendar.name) is None:
                years = year - YEARS_BEHIND, year + YEARS_AHEAD
                resolved = await run_in_threadpool(resolve, calendar, *years, "UTC")
                await self._gate.writer(CalendarWrites).save(
                    replace(resolved, is_demo=True),
                    if_version=0,
                    **self._write(f"calendar/{calendar.name}"),
                )
        for template, text in company.templates[len(self._published_versions(company)) :]:
            await self._gate.writer(TemplateWrites).publish(
                template,
                text,
                namespace=TEMPLATE_NAMESPACE,
                is_demo=True,
                **self._write(template.version),
            )

    def _published_versions(self, company: Company) -> list[PublishedTemplate]:
        template, _ = company.templates[0]
        return [
            version
            for versions in self._view.templates()
            for version in versions
            if (version.namespace, version.category, version.name)
            == (TEMPLATE_NAMESPACE, template.category, template.name)
        ]

    def _stored(self, document: Document) -> Resource | None:
        return self._view.resource(KINDS[document["kind"]].key(_full_name(document)))

    def _write(self, part: str) -> dict[str, Any]:
        return {"actor": self._actor, "request_id": sub_request_id(self._key, part)}


def _namespace(name: str) -> Document:
    return {"kind": "namespace", "name": name}


def _full_name(document: Document) -> str:
    """Return `namespace/name`, or only the name or ID of a cluster-wide resource."""
    name = document.get("id", document["name"])
    return f"{document['namespace']}/{name}" if "namespace" in document else str(name)
