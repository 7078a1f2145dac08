"""Reads the definition of the demo company from `data/demo`, and fills in its placeholders."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path
from secrets import token_urlsafe
from typing import Final

from analytics.demo import facts
from analytics.demo.generator import current_duration_s
from app.features.demo.ownership import NOTE
from app.features.templates.instances import job_from_template
from app.formats.definitions import read_yaml
from app.formats.document import parse
from app.writes.resources import new_bin_key
from engine.core.clock import DAY_US, HOUR_US, rfc3339
from engine.core.ids import Instant
from engine.model.calendar import Calendar
from engine.model.calendar_document import parse_calendar
from engine.model.demo import TAGS
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS
from engine.model.kinds.bin import KEY
from engine.model.resource import BIN
from engine.model.templates.template import Template
from engine.model.templates.template_document import parse_template, validate_template_values
from engine.model.workflows.workflow_document import as_job
from engine.state.view import View

FOLDER: Final = Path(__file__).parents[3] / "data" / "demo" / "company"
TEMPLATE_NAMESPACE: Final = "demo-shop"
WORKFLOW_TIME_US: Final = HOUR_US
"""The time of day, in UTC, at which the nightly workflow is scheduled."""
_BIN_URL: Final = re.compile(r"\{bin:([\w-]+/[\w-]+)\}")
_PLANTED: Final = {job.name: job for job in facts.COMPANY_JOBS}


@dataclass(frozen=True, slots=True, kw_only=True)
class Company:
    """The jobs and resources of the demo company.

    Attributes:
        resources: documents of resource kinds, each after those that it refers to.
        bin_keys: the unguessable part of each request bin's URL, by `namespace/name`.
        templates: the versions of the company's template with their text, oldest first.
    """

    jobs: list[Document]
    resources: list[Document]
    bin_keys: dict[str, str]
    calendars: list[Calendar]
    templates: list[tuple[Template, str]]

    @property
    def history_namespaces(self) -> dict[str, str]:
        """The namespace of each job that has synthetic history, by job name."""
        return {job["name"]: job["namespace"] for job in self.jobs if job["name"] in _PLANTED}


def read_company(view: View, base_url: str, now_us: Instant) -> Company:
    """Return the demo company for the node at `base_url`. Existing bins keep their URLs. Blocks."""
    bin_keys: dict[str, str] = {}
    last_night_us = last_workflow_time(now_us)

    def bin_url(match: re.Match[str]) -> str:
        stored = view.resource(KINDS[BIN].key(match[1]))
        key = stored.own.get(KEY, "") if stored else new_bin_key()
        return f"{base_url}/in/{match[1]}/{bin_keys.setdefault(match[1], key)}"

    def read(name: str) -> list[Document]:
        text = _BIN_URL.sub(bin_url, read_text(name))
        text = re.sub(r"\{random\}", lambda _: token_urlsafe(24), text)
        text = text.replace("{last_night}", rfc3339(last_night_us)[:10])
        text = text.replace("{night_before}", rfc3339(last_night_us - DAY_US)[:10])
        return parse(text.replace("{base_url}", base_url), name)

    texts = read_text("template.yaml").split("---\n")
    templates = [(parse_template(read_yaml(text)[0]), text) for text in texts]
    jobs = [_job(document, base_url, now_us) for document in read("jobs.yaml")]
    jobs.append(_installed_job(templates[0][0], base_url))
    for job in jobs:
        job["tags"] = {**TAGS, "synthetic": "true", **job.get("tags", {})}
    return Company(
        jobs=jobs,
        resources=read("resources.yaml"),
        bin_keys=bin_keys,
        calendars=list(map(parse_calendar, read("calendars.yaml"))),
        templates=templates,
    )


def read_text(name: str) -> str:
    """Return the text of one of the company's files."""
    return (FOLDER / name).read_text(encoding="utf-8").replace("{note}", NOTE)


def last_workflow_time(now_us: Instant) -> Instant:
    """Return the latest fire time of the nightly workflow before an instant."""
    return (now_us - WORKFLOW_TIME_US - 1) // DAY_US * DAY_US + WORKFLOW_TIME_US


def _job(document: Document, base_url: str, now_us: Instant) -> Document:
    """Complete a job's document. A job with synthetic history continues that history."""
    job: Document = {"timezone": "UTC"}  # as in that history
    if planted := _PLANTED.get(document["name"]):
        job["schedule"] = planted.schedule
        if planted in facts.HERD:
            job |= {"window": planted.window, "window_start": "fixed"}
        if planted.attempts > 1:
            job["retry_policy"] = {"max_attempts": planted.attempts}
        if planted not in facts.COMMANDS:
            webhook = document.get("webhook", {})
            server = "" if "connection" in webhook else base_url
            url = f"{server}/echo?delay={current_duration_s(planted, now_us):.0f}s"
            document = document | {"webhook": {"url": url, "method": "POST", **webhook}}
            job["timeout"] = "10m"
    job |= document
    return as_job(job) if "nodes" in job else job


def _installed_job(template: Template, base_url: str) -> Document:
    values = validate_template_values(template, {"url": f"{base_url}/echo"})
    return job_from_template(
        template, values, namespace=TEMPLATE_NAMESPACE, name="storefront-check", enabled=True
    )
