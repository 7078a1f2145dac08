"""Decides which namespaces a selector means if it names none, such as a tag or a bare job name.

For a caller who may make the same change in every namespace, it means all namespaces. For anyone
else it means their own, which is written into the stored document. A document that omits the field
keeps the stored scope, whoever saves it. An explicit value is stored or refused, never replaced.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

from msgspec import structs

from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.jobs.job import JobSpec
from engine.model.kinds import NAME, ValidatedResource
from engine.model.kinds.rule import ANY_NAMESPACE, DEFAULT_RULE, RuleSpec
from engine.model.pause import Scope, ScopeKind
from engine.model.resource import Resource, key_of


def _has_everywhere(actor: str, *permissions: str) -> bool:
    return all(access_of(actor).namespaces_with(name).is_everywhere for name in permissions)


def scoped_rule(
    rule: ValidatedResource, stored: Resource | None, actor: str, *, is_explicit: bool
) -> ValidatedResource:
    """Return an alert rule with the `namespaces` that its selectors mean.

    `is_explicit` is whether the document has that field, even if it is empty or null.

    Raises:
        Refused: a team explicitly widens a rule to all namespaces.
    """
    spec = RuleSpec.model_construct(**rule.body)
    if spec.namespaces:
        return rule
    before = RuleSpec.model_construct(**stored.body) if stored else None
    named = set(filter(NAME.fullmatch, spec.named_namespaces))
    has_patterns = named != spec.named_namespaces
    can_fill_in = not is_explicit and not has_patterns
    if can_fill_in and before and before.namespaces:
        own = tuple(before.namespaces)
    elif _may_omit_namespaces(rule, spec, before, actor):
        return rule
    elif can_fill_in:
        own = (rule.namespace,)
    elif has_patterns and not is_explicit:  # storing it requires read access to all namespaces
        own = (ANY_NAMESPACE,)
    else:
        message = f"{actor} may not write alert rules and read runs in all that this rule selects"
        hint = f"list the namespaces that the rule covers, such as [{rule.namespace}]"
        raise Refused("FORBIDDEN", message, (Problem("namespaces", message, hint),))
    namespaces = [*dict.fromkeys((*own, *sorted(named)))]
    return rule._replace(body=rule.body | {"namespaces": namespaces})


def _may_omit_namespaces(
    rule: ValidatedResource, spec: RuleSpec, before: RuleSpec | None, actor: str
) -> bool:
    """Return whether a rule may be stored without `namespaces`, and so cover all it selects."""
    is_default = key_of(rule.kind, rule.namespace, rule.name) == DEFAULT_RULE
    if (before.is_cluster_wide and not before.namespaces) if before else is_default:
        return True
    permission = "rule:update" if before else "rule:create"
    if spec.is_cluster_wide:
        return _has_everywhere(actor, permission, "execution:read")
    earlier = before.named_namespaces if before and not before.namespaces else set()
    writable = access_of(actor).namespaces_with(permission)
    return all(name in writable for name in spec.named_namespaces - earlier - {rule.namespace})


def scoped_job(
    spec: JobSpec, before: JobSpec | None, actor: str, written: Mapping[str, Any]
) -> JobSpec:
    """Return a job with the `namespace` that the filters of its report mean, if it has one.

    `written` is the document or the patch that the caller sent.
    """
    if spec.report is None or spec.report.scope:
        return spec
    if "namespace" in ((written.get("dispatch") or {}).get("report") or {}):
        return spec
    stored = before.report if before else None
    permission = "job:update" if before else "job:create"
    if stored and (stored.namespace or not stored.scope):
        namespace = stored.namespace
    else:
        namespace = "" if _has_everywhere(actor, permission, "execution:read") else spec.namespace
    return structs.replace(spec, report=structs.replace(spec.report, namespace=namespace))


def scoped_pause(scope: Scope, actor: str) -> Scope:
    """Return a pause's scope with the namespace that its tag means.

    Raises:
        InvalidDocument: the caller may pause jobs in several namespaces, and named none of them.
    """
    is_open = scope.kind is ScopeKind.TAG and not scope.namespace
    if not is_open or _has_everywhere(actor, "pause:create"):
        return scope
    own = access_of(actor).namespaces_with("pause:create")
    if own.others or len(own.names) > 1:
        reason = "is needed for a tag, because you may pause jobs in several namespaces"
        raise InvalidDocument([Problem("namespace", reason, "create one pause for each namespace")])
    return replace(scope, namespace=min(own.names, default=""))
