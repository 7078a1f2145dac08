"""The form of a job document that has `template`, `version` and `values` instead of a target.

Its other fields are a merge patch of the job that the template renders.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import suppress
from typing import Any, Final

from msgspec import structs

from app.api.merge import merge_patch, merged
from app.features.templates.instances import (
    check_secrets_stay,
    installed_values,
    job_from_template,
    secret_values,
    secrets_to_store,
    template_instance,
    with_default_zone,
)
from app.features.templates.marketplace import Index, find
from app.features.templates.redaction import parse_template_job, template_secrets
from app.writes.jobs import TemplateSecrets
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN, is_secret_reference
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.fields import READ_ONLY
from engine.model.jobs.following import inherited_fields, lacks_own_schedule
from engine.model.jobs.image_form import IMAGE_FIELDS, target_in_image
from engine.model.jobs.job import (
    COMMAND,
    READ_BACK_FIELD,
    TEMPLATE_TAGS,
    Document,
    Job,
    JobSpec,
    unsaved_job,
)
from engine.model.jobs.job_document import job_document
from engine.model.jobs.short_form import expanded_patch
from engine.model.templates.template import Template
from engine.model.templates.template_document import check_paths, validate_template_values
from engine.model.templates.template_rendering import placeholders
from engine.model.validation.hints import one_of, shown

TEMPLATE_FIELDS: Final = ("template", "version", "values")


def fill_template(
    index: Index,
    document: Mapping[str, Any],
    stored: Job | None,
    defaults: Defaults,
    may_move_secret: Callable[[str], bool] = lambda _: False,
) -> tuple[Document, TemplateSecrets]:
    """Return the whole job that a document with a `template` stands for, and its secrets.

    A value of `***` stands for the one that the `stored` job has.

    Raises:
        InvalidDocument: the template, a value or the resulting job is invalid.
    """
    if READ_BACK_FIELD in document:  # its fields would override everything that the template sets
        hint = "use chronosctl template upgrade, or apply a document with only the fields to change"
        raise InvalidDocument([Problem("template", "cannot be added to a whole job", hint)])
    namespace = str(document.get("namespace") or (stored.namespace if stored else "default"))
    template = _referenced_template(index, document, namespace)
    given = document.get("values") or {}
    if not (document.get("timezone") or lacks_own_schedule(document)):
        given = with_default_zone(
            template, given, stored.spec.timezone if stored else defaults.timezone
        )
    kept = _kept_values(index, template, given, stored)
    values = validate_template_values(template, {**given, **kept} if kept else given)
    if template.code and "code" in document:
        raise InvalidDocument([Problem("code", f"{template.ref} brings its own code", "remove it")])
    check_paths(template, values, has_code=bool(template.code or document.get("code")))

    rendered = job_from_template(template, values, namespace=namespace)
    if stored:
        rendered |= {"name": stored.name, "enabled": stored.enabled}
    if any(document.get(name) is not None for name in IMAGE_FIELDS):
        rendered["dispatch"] = _dispatch_in_image(template, rendered, document)
    job = merged(rendered, expanded_patch(_overrides(template, rendered, document)))
    spec, _ = parse_template_job(job, template_secrets(template, values), defaults, stored, "")
    if stored and kept:
        check_secrets_stay(stored, spec, kept, may_move_secret)
    return job, secrets_to_store(template, values, given.keys() - kept.keys(), spec)


def _referenced_template(index: Index, document: Mapping[str, Any], namespace: str) -> Template:
    ref, version = document["template"], document.get("version")
    entry = find(index, ref, namespace) if isinstance(ref, str) else None
    if entry is None:
        usable = sorted({name for _, name in index if find(index, name, namespace)})
        with_category = [name for name in usable if name.endswith(f"/{ref}")]
        hint = f"write {with_category[0]}" if with_category else "chronosctl template list has all"
        reason = f"{shown(ref)} is not a template of the namespace {namespace}"
        raise InvalidDocument([Problem("template", reason, hint)])
    if version in (None, ""):  # otherwise publishing a version would change the job
        hint = f'add version: "{entry.newest.version}", which is the newest'
        raise InvalidDocument([Problem("version", "is missing", hint)])
    if template := entry.version(str(version)):
        return template
    hint = one_of(version, [each.version for each in entry.versions])
    raise InvalidDocument([Problem("version", f"{ref} has no version {shown(version)}", hint)])


def _kept_values(
    index: Index, template: Template, given: object, stored: Job | None
) -> dict[str, str]:
    """Return the stored value of each variable that a document gives as `***`."""
    instance = template_instance(stored, index) if stored else None
    if not (isinstance(given, Mapping) and instance and instance.ref == template.ref):
        return {}
    hidden = [name for name, value in given.items() if value == HIDDEN]
    values = installed_values(instance.template or template, instance.job) if hidden else {}
    return {name: values[name] for name in hidden if name in values}


def _dispatch_in_image(
    template: Template, rendered: Document, document: Mapping[str, Any]
) -> Document:
    """Return the target that runs a template's command in the image that a document names."""
    command = (rendered.get("dispatch") or {}).get(COMMAND)
    if command is None:
        reason = f"applies only to a template with one command, which {template.ref} is not"
        raise InvalidDocument([Problem("image", reason, "remove it")])
    # A variable that was left empty, such as the worker's labels, sets no option.
    options = {name: value for name, value in command.items() if value not in ("", {})}
    # A machine's search path would hide the image's own programs, such as the Python of conda.
    options["env"] = {name: text for name, text in command.get("env", {}).items() if name != "PATH"}
    protocol, options = target_in_image(options, document)
    return {"type": protocol, protocol: options}


def _overrides(template: Template, rendered: Document, document: Mapping[str, Any]) -> Document:
    """Return a document's own fields as a merge patch of the template's job."""
    handled = (*TEMPLATE_FIELDS, *IMAGE_FIELDS)
    patch = {name: value for name, value in document.items() if name not in handled}
    tags = patch.pop("tags", None)
    if isinstance(tags, Mapping):
        patch["tags"] = {name: text for name, text in tags.items() if name not in TEMPLATE_TAGS}
    elif tags is not None:  # the job's parser reports it
        patch["tags"] = tags
    variables = [name for _, name in placeholders(template.job.get("schedule"), ())]
    has_schedule_value = any(name in (document.get("values") or {}) for name in variables)
    if lacks_own_schedule(document) and not has_schedule_value:
        # Like any other job, it then follows its upstream.
        patch = {"timezone": None, **patch, "schedule": None}
    own_inputs, declared = patch.get("inputs"), rendered.get("inputs")
    if isinstance(own_inputs, list) and isinstance(declared, list):  # the script needs its own
        names = [each.get("name") for each in own_inputs if isinstance(each, Mapping)]
        patch["inputs"] = [*(each for each in declared if each["name"] not in names), *own_inputs]
    return patch


def template_form(index: Index, job: Job, defaults: Defaults) -> Document | None:
    """Return a job as a document with a `template`, or None if none gives the same job."""
    instance = template_instance(job, index)
    if instance is None or instance.template is None:
        return None
    with suppress(InvalidDocument):
        document = _reference(instance.template, job)
        # The second pass restores what the first one's fields imply, as `covers` does.
        for _ in range(2):
            document = _combined(document, _remaining_edits(index, document, job, defaults))
        if _comparable(_spec_of(index, document, job, defaults)) == _comparable(job.spec):
            return document
    return None


def _reference(template: Template, job: Job) -> Document:
    """Return a job's name, template and values, with the secrets hidden."""
    installed = installed_values(template, job)
    values = validate_template_values(template, installed)
    hidden = {
        name
        for name, text in secret_values(template, values).items()
        if not is_secret_reference(text)
    }
    shown_values = {
        each.name: HIDDEN if each.name in hidden else values[each.name]
        for each in template.variables
        if each.name in installed and values[each.name] != each.value_if_omitted
    }
    document: Document = {"name": job.name}
    if job.namespace != "default":
        document["namespace"] = job.namespace
    document |= {"template": template.ref, "version": template.version}
    if shown_values:
        document["values"] = shown_values
    if not (job.spec.follows_upstream or "timezone" in shown_values):
        document["timezone"] = job.spec.timezone  # another cluster may have another default
    if job.spec.code and not template.code:  # relative paths need it
        document["code"] = job_document(job)["code"]
    is_moved_to_image = job.spec.runs_in_image and COMMAND in template.job.get("dispatch", {})
    if job.spec.target and is_moved_to_image:
        options = job.spec.target.options
        document["image"] = options.get("image")
        document |= {job.spec.protocol: options["connection"]} if "connection" in options else {}
    return document if job.enabled else document | {"enabled": False}


def _remaining_edits(index: Index, document: Document, job: Job, defaults: Defaults) -> Document:
    """Return the fields that a document still lacks to give the job."""
    spec = _spec_of(index, document, job, defaults)
    has, needs = (job_document(unsaved_job(each)) for each in (spec, job.spec))
    derived = ["follows_upstream", "inherits_covers", *READ_ONLY]
    if job.spec.follows_upstream:
        derived += inherited_fields(job.spec)
    edits = {name: value for name, value in merge_patch(has, needs).items() if name not in derived}
    if job.spec.depends_on and not job.spec.follows_upstream:
        edits["schedule"] = job.spec.schedule
    return edits


def _combined(first: Document, second: Document) -> Document:
    """Combine two merge patches. Unlike `merged`, this keeps the nulls of the second."""
    nested = {
        name: _combined(first[name], value)
        for name, value in second.items()
        if isinstance(value, dict) and isinstance(first.get(name), dict)
    }
    return first | second | nested


def _spec_of(index: Index, document: Document, job: Job, defaults: Defaults) -> JobSpec:
    whole, _ = fill_template(index, document, job, defaults, may_move_secret=lambda _: True)
    return parse_job(whole, job, defaults)[0]


def _comparable(spec: JobSpec) -> JobSpec:
    return structs.replace(spec, written=(), template_secrets=None)
