"""Jobs that come from templates, and the values with which they were filled in.

A job stores its whole definition, so no change to a template can affect it. Its tags name the
template, the version and the values, and `JobSpec.template_secrets` has the secret ones.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any, Literal
from urllib.parse import parse_qsl, urlencode

from app.features.templates.inference import infer_values
from app.features.templates.marketplace import CatalogEntry, Index, find
from app.features.templates.redaction import encodings_of
from app.writes.jobs import TemplateSecrets
from app.writes.secret_holders import credentials_with, hidden_credentials, written_credentials
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.hosts import host_port_of
from engine.model.credentials.redaction import is_secret_reference, redacted_url
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import (
    TEMPLATE_TAG,
    VALUES_TAG,
    VERSION_TAG,
    Document,
    Job,
    JobSpec,
    Webhook,
    unsaved_job,
)
from engine.model.jobs.job_document import job_document
from engine.model.templates.template import Template, Variable, VariableType, version_order
from engine.model.templates.template_rendering import as_text, render_template
from engine.model.validation.texts import texts_in


def job_from_template(
    template: Template,
    values: Mapping[str, Any],
    *,
    namespace: str = "default",
    name: str = "",
    enabled: bool | None = None,
) -> Document:
    """Fill a template with validated values, and return the job tagged with its origin."""
    document: Document = render_template(template, values) | {"namespace": namespace}
    if name:
        document["name"] = name
    if enabled is not None:
        document["enabled"] = enabled
    document["tags"] = {**(document.get("tags") or {}), **origin_tags(template, values)}
    return document


def with_default_zone(template: Template, given: Any, zone: str) -> Any:
    """Add a job's usual zone to some values, unless they or the template have chosen one."""
    is_open = any((each.name, each.default) == ("timezone", "UTC") for each in template.variables)
    return {"timezone": zone, **given} if is_open and zone and isinstance(given, Mapping) else given


def origin_tags(template: Template, values: Mapping[str, Any]) -> dict[str, str]:
    """Return the tags that record which template and values a job was created from.

    Only values that differ from the defaults are stored, so that the job picks up improved defaults
    from later versions. Secrets are never stored, because tags are visible to everyone.
    """
    stored = {}
    for variable in template.variables:
        text = str(as_text(values[variable.name]))
        if text and values[variable.name] != variable.default and not _is_secret(variable, text):
            stored[variable.name] = text
    tags = {TEMPLATE_TAG: template.ref, VERSION_TAG: template.version}
    return {**tags, VALUES_TAG: urlencode(stored)} if stored else tags


def _is_secret(variable: Variable, text: str) -> bool:
    has_credentials = variable.type is VariableType.URL and redacted_url(text) != text
    return variable.type is VariableType.SECRET or has_credentials


def secret_values(template: Template, values: Mapping[str, Any]) -> dict[str, str]:
    """Return those of the values that must stay out of a job's tags."""
    texts = ((variable, str(values.get(variable.name) or "")) for variable in template.variables)
    return {variable.name: text for variable, text in texts if text and _is_secret(variable, text)}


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
    def template(self) -> Template | None:
        """The version of the template that the job refers to, if that is still stored."""
        entry = self.catalog_entry
        return entry.version(self.version) if entry and self.version else None

    @property
    def state(self) -> Literal["current", "upgradable", "version_unknown", "gone"]:
        """How the job's template version compares with the versions that are available."""
        if self.catalog_entry is None:
            return "gone"
        newest = version_order(self.catalog_entry.newest.version) or ()
        if self.version and newest > (version_order(self.version) or ()):
            return "upgradable"
        return "current" if self.template else "version_unknown"


def template_instance(job: Job, index: Index) -> TemplateInstance | None:
    """Return the template origin recorded in a job's tags, or None if there is none."""
    ref = job.spec.tags.get(TEMPLATE_TAG)
    if not ref:
        return None
    shelf = find(index, ref, job.namespace)
    return TemplateInstance(job, ref, job.spec.tags.get(VERSION_TAG, ""), shelf)


def installed_values(template: Template, job: Job) -> dict[str, str]:
    """Return the values with which a job's template was filled in, including its secrets."""
    stored = stored_template_values(job)
    values = {each.name: stored[each.name] for each in template.variables if each.name in stored}
    if job.spec.template_secrets is not None:
        return values | job.spec.template_secrets
    # The job does not store its secrets by variable, as after an edit of its request by hand.
    document = with_passwords(job_document(job), job.spec)
    if "webhook" in document:
        document["webhook"] |= unredacted_webhook(job.spec.webhook)
    inferred = infer_values(template, document)
    for variable in template.variables:
        may_be_secret = variable.type in (VariableType.SECRET, VariableType.URL)
        if inferred.get(variable.name) and (may_be_secret or variable.must_be_given):
            values.setdefault(variable.name, inferred[variable.name])
    return values


def secrets_to_store(
    template: Template, values: Mapping[str, Any], given: Collection[str], spec: JobSpec
) -> TemplateSecrets:
    """Return the secrets of a job that was filled in with `values`, of which some were `given`."""
    secrets = secret_values(template, values)
    rendered = written_credentials(render_template(template, values))
    # If an edit overrides a credential, the variable no longer says what the job sends.
    are_sent = set(rendered) <= set(hidden_credentials(spec.webhook))
    entered = tuple(
        text for name, text in secrets.items() if name in given and not is_secret_reference(text)
    )
    return TemplateSecrets(secrets if are_sent else None, entered)


def check_secrets_stay(
    job: Job, spec: JobSpec, kept: Mapping[str, str], may_move: Callable[[str], bool]
) -> None:
    """Refuse to reveal a stored secret or to send it to another server, as an ordinary edit does.

    Args:
        job: the stored job.
        spec: what would replace it.
        kept: the job's secrets that the caller has not given again, by variable.
        may_move: whether the caller is known to have a secret anyway.

    Raises:
        InvalidDocument: lists each secret that must be given again.
    """
    has_moved = _servers(job.spec.webhook) != _servers(spec.webhook)
    shown_before, shown_after = job_document(job), job_document(unsaved_job(spec))
    problems = []
    for name, secret in kept.items():
        is_visible = _contains(shown_before, secret) and not credentials_with(job, secret)
        if is_visible or is_secret_reference(secret):
            continue  # every reader of the job knows it
        is_sent_elsewhere = has_moved and _contains(unredacted_webhook(spec.webhook), secret)
        is_revealed = _contains(shown_after, secret) and not _contains(shown_before, secret)
        if (is_sent_elsewhere or is_revealed) and not may_move(secret):
            reason = "was given for another server" if has_moved else "would become visible"
            problems.append(Problem(f"values.{name}", reason, "give it again"))
    InvalidDocument.raise_if_any(problems)


def _servers(webhook: Webhook) -> set[object]:
    addresses = (host_port_of(url) for url in (webhook.url, webhook.status_url))
    return {webhook.connection, *filter(None, addresses)}


def _contains(document: Document, secret: str) -> bool:
    return any(form in text for _, text in texts_in(document) for form in encodings_of(secret))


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
