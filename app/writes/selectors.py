"""Decides which namespaces a selector means if it names none, such as a tag or a bare job name.

For a caller whose permission covers the whole cluster, it means all namespaces. For anyone else it
means their own, which is written into the stored document. What is stored therefore never depends
on who saved it, and a stored selector of all namespaces is never narrowed.
"""

from __future__ import annotations

from dataclasses import replace

from msgspec import structs

from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.jobs.job import JobSpec
from engine.model.kinds import NAME, ValidatedResource
from engine.model.kinds.rule import DEFAULT_RULE, RuleSpec
from engine.model.pause import Scope, ScopeKind
from engine.model.resource import Resource, key_of


def _means_own_namespace(actor: str, permission: str, *, was_cluster_wide: bool = False) -> bool:
    return not (was_cluster_wide or access_of(actor).namespaces_with(permission).is_everywhere)


def scoped_rule(rule: ValidatedResource, stored: Resource | None, actor: str) -> ValidatedResource:
    """Return an alert rule with the `namespaces` that its selectors mean.

    A document without that field keeps the stored value, so that an administrator who applies a
    team's file does not send the team the alerts of all others.
    """
    spec = RuleSpec.model_construct(**rule.body)
    if not spec.is_cluster_wide or not all(map(NAME.fullmatch, spec.named_namespaces)):
        return rule
    before = RuleSpec.model_construct(**stored.body) if stored else None
    is_default = key_of(rule.kind, rule.namespace, rule.name) == DEFAULT_RULE
    was_cluster_wide = before.is_cluster_wide if before else is_default
    if before and before.namespaces and "namespaces" not in rule.written_fields:
        own = tuple(before.namespaces)
    elif _means_own_namespace(actor, "execution:read", was_cluster_wide=was_cluster_wide):
        own = (rule.namespace,)
    else:
        return rule
    namespaces = [*dict.fromkeys((*own, *sorted(spec.named_namespaces)))]
    return rule._replace(body=rule.body | {"namespaces": namespaces})


def scoped_job(spec: JobSpec, before: JobSpec | None, actor: str) -> JobSpec:
    """Return a job with the `namespace` that the filters of its report mean, if it has one."""
    if spec.report is None or spec.report.scope:
        return spec
    was_cluster_wide = bool(before and before.report and not before.report.scope)
    if not _means_own_namespace(actor, "execution:read", was_cluster_wide=was_cluster_wide):
        return spec
    return structs.replace(spec, report=structs.replace(spec.report, namespace=spec.namespace))


def scoped_pause(scope: Scope, actor: str) -> Scope:
    """Return a pause's scope with the namespace that its tag means.

    Raises:
        InvalidDocument: the caller may pause jobs in several namespaces, and named none of them.
    """
    is_open = scope.kind is ScopeKind.TAG and not scope.namespace
    if not (is_open and _means_own_namespace(actor, "pause:create")):
        return scope
    own = access_of(actor).namespaces_with("pause:create")
    if own.others or len(own.names) > 1:
        reason = "is needed for a tag, because you may pause jobs in several namespaces"
        raise InvalidDocument([Problem("namespace", reason, "create one pause for each namespace")])
    return replace(scope, namespace=min(own.names, default=""))
