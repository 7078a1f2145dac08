"""Upgrades a job to another version of its template, preserving manual edits.

This is a three-way merge by field. `base` is the old version filled with the job's original values,
`theirs` is the new version filled in, and `mine` is the current job. A field that only one side
changed takes that side's value. A field that both changed differently is a conflict.

If the old version is no longer stored, nothing tells a manual edit from a change of the template.
Every field that differs is then a conflict.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, Literal

from app.features.templates.inference import infer_values
from app.features.templates.instances import (
    TemplateInstance,
    check_secrets_stay,
    installed_values,
    job_from_template,
    origin_tags,
    secret_values,
    secrets_to_store,
    stored_template_values,
    unredacted_webhook,
)
from app.features.templates.redaction import (
    parse_template_job,
    redact_template_secrets,
    template_secrets,
)
from app.writes.jobs import TemplateSecrets
from app.writes.secret_holders import credentials_with, hidden_credentials
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.command_passwords import hide_passwords
from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    redacted_headers,
    redacted_url,
)
from engine.model.jobs.code import code_document
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import TEMPLATE_TAGS, Document, Job, WebhookAuth
from engine.model.jobs.job_document import job_document
from engine.model.jobs.target_document import auth_document
from engine.model.jobs.upgrade_fields import without_upgrade_values
from engine.model.templates.template import Template, Variable
from engine.model.templates.template_document import (
    check_paths,
    sample_values,
    validate_template_values,
)
from engine.model.validation.texts import map_texts

if TYPE_CHECKING:
    from app.features.templates.schemas import TemplateChange


Side = Literal["mine", "theirs"]
SIDES: Final = ("mine", "theirs")
ATOMIC_FIELDS: Final = frozenset({"webhook.auth", "code"})
"""Fields that are merged as a unit, because mixing two credentials would break both."""
_TARGET_FIELDS: Final = ("webhook", "dispatch")
_NOT_COMPARED: Final = frozenset(
    {
        *("id", "version", "created_at", "updated_at", "updated_by", "generation"),
        *("next_run", "last_run", "last_status", "ping", "waited_for_by", "suspended_reason"),
        *("needs_review", "authored_by", "approved_by"),
        *("name", "namespace", "enabled"),  # set per job, not by the template
    }
)


class _Absent:
    """Marker for a missing field, as distinct from an explicit null."""

    def __repr__(self) -> str:
        return "absent"


ABSENT: Final = _Absent()


@dataclass(frozen=True, slots=True)
class Change:
    """A field that differs in a three-way merge. `result` is its merged value."""

    field: str
    base: Any
    mine: Any
    theirs: Any
    result: Any
    kind: Literal["updated", "kept", "agreed", "conflict"]


def merge(base: Any, mine: Any, theirs: Any, path: str = "") -> tuple[Any, list[Change]]:
    """Merge both sides' changes to `base`, and return the result and the changed fields.

    A conflicting field keeps the value from `mine` until the user resolves it.
    """
    if _merges_by_key(base, mine, theirs, path):
        merged: dict[str, Any] = {}
        changes: list[Change] = []
        for key in dict.fromkeys((*mine, *theirs, *base)):
            b, m, t = (document.get(key, ABSENT) for document in (base, mine, theirs))
            value, field_changes = merge(b, m, t, f"{path}.{key}" if path else str(key))
            changes += field_changes
            if value is not ABSENT:
                merged[key] = value
        return merged, changes
    if mine == base and theirs == base:
        return mine, []
    if mine == theirs:
        return mine, [Change(path, base, mine, theirs, mine, "agreed")]
    if mine == base:
        return theirs, [Change(path, base, mine, theirs, theirs, "updated")]
    kind: Literal["kept", "conflict"] = "kept" if theirs == base else "conflict"
    return mine, [Change(path, base, mine, theirs, mine, kind)]


def _merge_without_base(mine: Document, theirs: Document) -> tuple[Document, list[Change]]:
    """Return `mine`, and a conflict for each field in which `theirs` differs."""
    merged, differences = merge(theirs, mine, theirs)
    return merged, [replace(change, base=ABSENT, kind="conflict") for change in differences]


def _merges_by_key(base: Any, mine: Any, theirs: Any, path: str) -> bool:
    """Return whether three values are mappings that should be merged key by key."""
    return path not in ATOMIC_FIELDS and all(
        isinstance(value, Mapping) for value in (base, mine, theirs)
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class UpgradePlan:
    """The planned result of a template upgrade. `document` has secrets: never display it."""

    old: Template
    new: Template
    changes: list[Change] = field(default_factory=list)
    needs: list[tuple[Variable, str]] = field(default_factory=list)
    values: Mapping[str, Any] = field(default_factory=dict)
    """The values that were set before the upgrade."""
    stored_secrets: TemplateSecrets | None = None
    secrets: tuple[str, ...] = ()
    """The texts to redact."""
    document: Document = field(default_factory=dict)

    @property
    def conflicts(self) -> list[str]:
        """The fields that both the user and the template changed and that are unresolved."""
        return [change.field for change in self.changes if change.kind == "conflict"]


def plan_upgrade(
    instance: TemplateInstance,
    new: Template,
    supplied: Mapping[str, Any],
    decided: Mapping[str, Side],
    defaults: Defaults,
    *,
    unset: Sequence[str] = (),
    adopt_edits: bool = False,
    may_move_secret: Callable[[str], bool] = lambda _: False,
) -> UpgradePlan:
    """Plan the upgrade of a job to the version `new` of its template.

    Args:
        instance: the job.
        new: the target version. It may be the current version, to change only the values.
        supplied: the values that are missing or should change. `***` keeps the current value.
        decided: the winning side for each conflicting field. `*` covers all other conflicts.
        defaults: the defaults that the write service applies to omitted job fields.
        unset: the variables that return to their defaults.
        adopt_edits: whether a manual edit of a variable's field counts as the variable's value.
        may_move_secret: whether a stored secret may go to another server.

    Raises:
        InvalidDocument: a value or a conflict resolution is invalid.
    """
    # Without the old version, the new one's variables say where the job has its values.
    old = instance.template or replace(new, version=instance.version)
    job = instance.job
    explicit = {key: value for key, value in supplied.items() if value not in (None, "", HIDDEN)}
    original = installed_values(old, job)
    if adopt_edits:
        with suppress(InvalidDocument):  # an invalid value is reported below
            original |= _edited_values(old, _stand_ins(old) | original, job, defaults)
    needs = list(_missing_variables(old, new, original, explicit))
    if needs:
        return UpgradePlan(
            old=old, new=new, needs=needs, values=original, secrets=template_secrets(old, original)
        )
    # An optional variable without an original value had its default, whatever is supplied now.
    required = {variable.name for variable in old.variables if variable.must_be_given}
    given_again = {name: value for name, value in explicit.items() if name in required}
    before = validate_template_values(old, given_again | original)
    new_values = {
        name: value for name, value in explicit.items() if name not in _removed_variables(old, new)
    }
    after = validate_template_values(
        new, _values_for(new, original) | new_values | dict.fromkeys(unset)
    )
    theirs = _normalized_document(new, after, job, defaults)
    mine = _without_origin(_unredacted_document(job, job_document(job)))
    if instance.template:
        merged, changes = merge(_normalized_document(old, before, job, defaults), mine, theirs)
    else:
        merged, changes = _merge_without_base(mine, theirs)
    disputed = {
        change.field for change in changes if change.kind == "conflict" and _is_target(change)
    }
    changes = _resolve_conflicts(merged, changes, decided)
    if disputed and mine.get("dispatch", {}).get("type") != theirs.get("dispatch", {}).get("type"):
        # Targets of different types cannot be mixed, so one side's target is taken as a whole.
        outcomes = {change.kind for change in changes if change.field in disputed}
        winner, kind = (theirs, "updated") if outcomes == {"updated"} else (mine, "kept")
        for name in _TARGET_FIELDS:
            _put(merged, name, winner.get(name, ABSENT))
        if "conflict" not in outcomes:  # until then, the user needs to see both targets
            changes = [each for each in changes if each.kind == kind or not _is_target(each)]
    check_paths(new, after, has_code="code" in merged)
    if new.code and merged.get("code") == {"digest": new.code.digest}:
        merged["code"] = code_document(new.code)
    merged["tags"] = {**merged.get("tags", {}), **origin_tags(new, after)}
    merged |= {"name": job.name, "namespace": job.namespace, "enabled": job.enabled}
    secrets = (*template_secrets(new, after), *template_secrets(old, before))
    plan = UpgradePlan(
        old=old, new=new, changes=changes, values=original, secrets=secrets, document=merged
    )
    if plan.conflicts:  # it cannot be saved yet
        return plan
    spec, _ = parse_template_job(merged, secrets, defaults, job, "")
    sent = set(hidden_credentials(spec.webhook))
    kept = {}
    for name, text in secret_values(old, original).items():
        # Resolving a conflict with `mine` keeps the stored secret, even if a new one was given.
        is_still_used = after.get(name) == text or not sent.isdisjoint(credentials_with(job, text))
        if is_still_used and explicit.get(name) != text:
            kept[name] = text
    if instance.template is None:
        # The new version may have no variable for a credential that the job still sends.
        given = secret_values(new, explicit).values()
        known = {text for each in (*kept.values(), *given) for text in credentials_with(job, each)}
        unnamed = sorted(sent.intersection(hidden_credentials(job.spec.webhook)) - known)
        kept |= {f"credential_{number}": text for number, text in enumerate(unnamed, 1)}
    check_secrets_stay(job, spec, kept, may_move_secret)
    return replace(plan, stored_secrets=secrets_to_store(new, after, explicit, spec))


def _is_target(change: Change) -> bool:
    return change.field.partition(".")[0] in _TARGET_FIELDS


def _stand_ins(template: Template) -> dict[str, Any]:
    """Return samples for the required variables, for a job from which some cannot be recovered."""
    samples = sample_values(template)
    return {each.name: samples[each.name] for each in template.variables if each.must_be_given}


def _edited_values(
    template: Template, values: dict[str, Any], job: Job, defaults: Defaults
) -> dict[str, str]:
    """Return the values with which a template reproduces manual edits of its job."""
    mine = _without_origin(_unredacted_document(job, job_document(job)))

    def render(edits: dict[str, str]) -> Document:
        filled = validate_template_values(template, values | edits)
        return _normalized_document(template, filled, job, defaults)

    def differences(edits: dict[str, str]) -> set[str]:
        return {change.field for change in merge(mine, mine, render(edits))[1]}

    # Values are stored in tags, so they are taken only from what everyone may see.
    visible = redact_template_secrets(job_document(job), template_secrets(template, values))
    before, now = (infer_values(template, _labels_as_text(tree)) for tree in (render({}), visible))
    found = {
        name: text
        for name, text in now.items()
        if text != before.get(name) and HIDDEN not in text and template.variable(name)
    }
    adopted: dict[str, str] = {}
    # Variables that share a field reproduce it only together.
    for edits in (*({name: text} for name, text in found.items()), found):
        with suppress(InvalidDocument):  # the edit is then preserved like any other
            if edits and differences(adopted | edits) < differences(adopted):
                adopted |= edits
    return adopted


def _labels_as_text(tree: Any, key: str = "") -> Any:
    """Return a job document with its worker labels in the form of a variable: `host=db1`."""
    if not isinstance(tree, Mapping):
        return tree
    if key == "labels":
        return ",".join(f"{name}={value}" for name, value in tree.items())
    return {name: _labels_as_text(value, name) for name, value in tree.items()}


def _missing_variables(
    old: Template, new: Template, original: Mapping[str, Any], explicit: Mapping[str, Any]
) -> Iterator[tuple[Variable, str]]:
    """Yield the required template variables that have no value, each with why it is needed."""
    covered = {*original, *explicit}
    for variable in (*new.variables, *old.variables):
        if variable.name in covered or not variable.must_be_given:
            continue
        covered.add(variable.name)
        previous = old.variable(variable.name)
        is_new = previous is None or not previous.must_be_given
        yield (
            variable,
            f"is new in version {new.version}"
            if is_new
            else "cannot be recovered from the job; give it again",
        )


def _values_for(template: Template, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return only the values for which this template version has a variable."""
    return {name: value for name, value in values.items() if template.variable(name) is not None}


def _removed_variables(old: Template, new: Template) -> set[str]:
    """Return the variables that a template's new version removed, needed to fill the old one."""
    return {variable.name for variable in old.variables} - {
        variable.name for variable in new.variables
    }


def _normalized_document(
    template: Template, values: Mapping[str, Any], job: Job, defaults: Defaults
) -> Document:
    """Return the job definition that a template produces, with all defaults filled in."""
    document = job_from_template(template, values, namespace=job.namespace, name=job.name)
    spec, enabled = parse_template_job(document, template_secrets(template, values), defaults)
    template_job = Job(
        id=job.id,
        spec=spec,
        enabled=enabled,
        version=1,
        generation=1,
        created_at=0,
        updated_at=0,
        updated_by="",
    )
    return _without_origin(_unredacted_document(template_job, job_document(template_job)))


def _unredacted_document(job: Job, document: Document) -> Document:
    """Return a job's comparable fields, with its secrets unredacted."""
    document = without_upgrade_values(with_passwords(document, job.spec), job.spec)
    fields = {key: value for key, value in document.items() if key not in _NOT_COMPARED}
    if isinstance(fields.get("webhook"), Mapping):
        fields["webhook"] = fields["webhook"] | unredacted_webhook(job.spec.webhook)
    if job.spec.code:  # the same files at another commit are no change
        fields["code"] = {"digest": job.spec.code.digest}
    return fields


def _without_origin(document: Document) -> Document:
    tags = {
        name: text for name, text in document.get("tags", {}).items() if name not in TEMPLATE_TAGS
    }
    return {**document, "tags": tags}


def _resolve_conflicts(
    merged: Document, changes: list[Change], decided: Mapping[str, Side]
) -> list[Change]:
    """Apply the user's conflict resolutions to `merged`, and return the updated changes."""
    names = {change.field for change in changes if change.kind == "conflict"}
    problems = [
        Problem(f"resolve.{name}", f"{side!r} is not a valid choice", "mine or theirs")
        for name, side in decided.items()
        if side not in SIDES
    ] + [
        Problem(
            f"resolve.{name}",
            "is not a field with a merge conflict in this template upgrade",
            "one of " + (", ".join(names) or "none"),
        )
        for name in decided
        if name != "*" and name not in names
    ]
    InvalidDocument.raise_if_any(problems)
    return [
        _resolve_conflict(merged, change, decided.get(change.field, decided.get("*")))
        if change.kind == "conflict"
        else change
        for change in changes
    ]


def _resolve_conflict(merged: Document, change: Change, side: Side | None) -> Change:
    if side == "mine":
        return replace(change, kind="kept")
    if side == "theirs":
        _put(merged, change.field, change.theirs)
        return replace(change, kind="updated", result=change.theirs)
    return change


def _put(document: Document, path: str, value: Any) -> None:
    *parents, last = _path_keys(document, path)
    for key in parents:
        document = document[key]
    if value is ABSENT:
        document.pop(last, None)
    else:
        document[last] = value


def _path_keys(document: Any, path: str) -> list[str]:
    """Split a dotted path into keys, allowing for header and tag names that contain dots."""
    for key in sorted(document, key=len, reverse=True) if isinstance(document, Mapping) else ():
        if path.startswith(f"{key}."):
            inner = _path_keys(document[key], path[len(key) + 1 :])
            return [key, *inner]
    return [path]


# ---- redaction ----------------------------------------------------------------------------------


def redacted_values(plan: UpgradePlan, job: Job) -> dict[str, str]:
    """Return the values before an upgrade. One that contains a secret is hidden as a whole."""
    # A value that is not in the tags may have been recovered from a credential.
    visible = infer_values(
        plan.old, _labels_as_text(redact_template_secrets(job_document(job), plan.secrets))
    )
    stored = stored_template_values(job)
    return {
        name: text
        if is_secret_reference(text)
        or (text in (stored.get(name), visible.get(name)) and text not in plan.secrets)
        else HIDDEN
        for name, text in plan.values.items()
    }


def redacted_changes(plan: UpgradePlan) -> list[TemplateChange]:
    """Return an upgrade plan's changes with secrets redacted."""
    secrets = plan.secrets
    return [
        {
            "field": change.field,
            "base": _redacted_value(change.field, change.base, secrets),
            "mine": _redacted_value(change.field, change.mine, secrets),
            "theirs": _redacted_value(change.field, change.theirs, secrets),
            "result": _redacted_value(change.field, change.result, secrets),
            "kind": change.kind,
        }
        for change in plan.changes
    ]


def _redacted_value(path: str, value: Any, secrets: tuple[str, ...]) -> Any:
    if value is ABSENT:
        return None
    if path in ("webhook", "webhook.headers") and isinstance(value, Mapping):
        return {key: _redacted_value(f"{path}.{key}", item, secrets) for key, item in value.items()}
    if path.startswith("dispatch"):
        value = map_texts(value, lambda _, text: hide_passwords(text), "")
    if path == "webhook.url" and isinstance(value, str):
        value = redacted_url(value)
    elif path.startswith("webhook.headers.") and value:
        value = redacted_headers({path.removeprefix("webhook.headers."): value}).popitem()[1]
    elif path == "webhook.auth" and isinstance(value, Mapping):
        value = auth_document(WebhookAuth(**value))
    return redact_template_secrets(value, secrets)
