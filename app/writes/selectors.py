"""Decides which namespaces a selector means if it names none, such as a tag or a bare job name.

In an alert rule or a report in `default`, it means all namespaces for a caller who may read the
runs of all. Otherwise it means the document's own, which is written into the stored document. A
document that omits the field keeps the stored scope, whoever saves it. An explicit value is stored
or refused.

A team that may read all namespaces gets its own for the forms that came with scopes, because no
release gave those a wider one. The response names the scope that such a team's document gets.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from msgspec import structs

from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.guard.caller import access_of
from engine.model.incident import AlertKind
from engine.model.jobs.job import JobSpec
from engine.model.kinds import NAME, ValidatedResource
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.kinds.rule import ANY_NAMESPACE, DEFAULT_RULE, RuleSpec, channel_keys
from engine.model.pause import Scope, ScopeKind
from engine.model.resource import FROM_BEFORE_SCOPES, Resource, key_of
from engine.state.view import View

_OWN_NAMESPACE_ALERTS: Final = frozenset({AlertKind.SUCCEEDED, AlertKind.APPROVAL})
_CLUSTER_WIDE_REPORTS: Final = (
    "capacity",
    "costs",
    "endpoints",
    "failures",
    "reliability",
    "weekly",
)


def _has_everywhere(actor: str, *permissions: str) -> bool:
    return all(access_of(actor).namespaces_with(name).is_everywhere for name in permissions)


def _only_reads_everywhere(actor: str, write_permission: str) -> bool:
    return _has_everywhere(actor, "execution:read") and not _has_everywhere(actor, write_permission)


def covered_namespaces(view: View, source: Resource) -> list[str]:
    """Return the namespaces whose runs an alert rule reports; `*` means all."""
    spec, own = RuleSpec.model_construct(**source.body), source.namespace
    is_open = not (spec.namespaces or _has_selectors(spec) or keeps_earlier_scope(view, source))
    notified = {key.split("/")[1] for key in recipients_of(view, spec, own)}
    if is_open and own != GLOBAL_CHANNEL_NAMESPACE and notified == {own}:
        return [own]
    return [name or ANY_NAMESPACE for name in spec.reads(own)]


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
    namespaces = _rule_namespaces(rule, spec, before, actor, is_explicit=is_explicit)
    is_from_before_scopes = stored and FROM_BEFORE_SCOPES in stored.own and not namespaces
    if spec.is_cluster_wide and not is_from_before_scopes:
        is_team = _only_reads_everywhere(actor, "rule:update" if before else "rule:create")
        _warn_about_rule(rule, spec, namespaces, names_any_scope=is_team and not is_explicit)
    return rule._replace(body=rule.body | {"namespaces": namespaces}) if namespaces else rule


def _rule_namespaces(
    rule: ValidatedResource,
    spec: RuleSpec,
    before: RuleSpec | None,
    actor: str,
    *,
    is_explicit: bool,
) -> list[str]:
    """Return the `namespaces` to store for a rule that lists none."""
    named = set(filter(NAME.fullmatch, spec.named_namespaces))
    has_patterns = named != spec.named_namespaces
    means_all = has_patterns or (
        spec.is_cluster_wide
        and _OWN_NAMESPACE_ALERTS.isdisjoint(spec.on)
        and _has_everywhere(actor, "execution:read")
    )
    was_unlimited = before is not None and _is_unlimited(before)
    leaves_scope_open = not (is_explicit or has_patterns)
    is_teams = rule.namespace != GLOBAL_CHANNEL_NAMESPACE
    if leaves_scope_open and before and before.namespaces:
        own = tuple(before.namespaces)
    elif leaves_scope_open and is_teams and spec.is_cluster_wide and not was_unlimited:
        own = (rule.namespace,)
    elif _may_omit_namespaces(rule, spec, before, actor):
        return []
    elif is_explicit and not was_unlimited:
        message = f"{actor} may not write alert rules and read runs in all that this rule selects"
        hint = f"list the namespaces that the rule covers, such as [{rule.namespace}]"
        raise Refused("FORBIDDEN", message, (Problem("namespaces", message, hint),))
    elif not (means_all or (was_unlimited and spec.is_cluster_wide)):
        own = (rule.namespace,)
    elif _has_selectors(spec):
        own = (ANY_NAMESPACE,)  # watches other teams' jobs, without taking their alerts away
    else:
        return []
    return [*dict.fromkeys((*own, *sorted(named)))]


def _is_unlimited(spec: RuleSpec) -> bool:
    return spec.is_cluster_wide and not spec.namespaces


def _has_selectors(spec: RuleSpec) -> bool:
    """Return whether a rule selects jobs, which takes their alerts from the rule `default`."""
    return bool(spec.jobs or spec.tags)


def _may_omit_namespaces(
    rule: ValidatedResource, spec: RuleSpec, before: RuleSpec | None, actor: str
) -> bool:
    """Return whether a rule may be stored without `namespaces`, and so cover all it selects."""
    is_default = key_of(rule.kind, rule.namespace, rule.name) == DEFAULT_RULE
    if is_default and (before is None or _is_unlimited(before)):
        return True
    # A rule that an earlier release stored without `namespaces` keeps what it covers.
    if before and _is_unlimited(before) and _has_selectors(before):
        return True
    permission = "rule:update" if before else "rule:create"
    if spec.is_cluster_wide:
        return _has_everywhere(actor, permission, "execution:read")
    # The caller needs the permission only in the namespaces that this edit adds.
    earlier = before.named_namespaces if before and not before.namespaces else set()
    writable = access_of(actor).namespaces_with(permission)
    return all(name in writable for name in spec.named_namespaces - earlier - {rule.namespace})


def _warn_about_rule(
    rule: ValidatedResource, spec: RuleSpec, namespaces: list[str], *, names_any_scope: bool
) -> None:
    """Warn if a rule is limited to some namespaces, although its selectors could match any."""
    own = rule.namespace
    has_own_channel = own != GLOBAL_CHANNEL_NAMESPACE and any(
        name.removeprefix("@").rpartition("/")[0] in ("", own) for name in spec.channels
    )
    widen = 'to cover all namespaces, set namespaces: ["*"]'
    if has_own_channel and not (namespaces or _has_selectors(spec)):
        scope = f"reports only the jobs of {own} to the channels of {own}; {widen}"
    elif names_any_scope and namespaces and ANY_NAMESPACE not in namespaces:
        scope = f"covers only the jobs of {', '.join(namespaces)}; {widen}"
    else:
        return
    add_warning("rule", (own, rule.name), "namespaces", f"the rule {rule.name} {scope}")


def scoped_job(
    view: View, spec: JobSpec, before: JobSpec | None, actor: str, written: Mapping[str, Any]
) -> JobSpec:
    """Return a job with the `namespace` that the filters of its report mean, if it has one.

    `written` is the document or the patch that the caller sent.
    """
    report = spec.report
    if report is None or report.scope:
        return spec
    if "namespace" in ((written.get("dispatch") or {}).get("report") or {}):
        return spec
    stored = before.report if before else None
    is_team = _only_reads_everywhere(actor, "job:update" if before else "job:create")
    has_own_scope = report.channel or report.kind not in _CLUSTER_WIDE_REPORTS
    if stored and stored.namespace:
        namespace = stored.namespace
    elif _is_teams_channel(view, spec.namespace, report.channel):
        namespace = spec.namespace
    elif stored and not stored.scope:
        namespace = ""
    elif spec.namespace != GLOBAL_CHANNEL_NAMESPACE or (is_team and has_own_scope):
        namespace = spec.namespace
    else:
        namespace = "" if _has_everywhere(actor, "execution:read") else spec.namespace
    if is_team and namespace:
        scope = f'only the jobs of {namespace}; to cover all namespaces, set namespace: ""'
        message = f"the report of {spec.name} covers {scope}"
        add_warning("job", (spec.namespace, spec.name), "dispatch.report.namespace", message)
    return structs.replace(spec, report=structs.replace(report, namespace=namespace))


def _is_teams_channel(view: View, namespace: str, name: str) -> bool:
    """Return whether a name can only mean a team's channel, which takes no wider report."""
    own, shared = (key_of("channel", each, name) for each in (namespace, GLOBAL_CHANNEL_NAMESPACE))
    return view.resource(own) is not None and view.resource(shared) is None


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


def keeps_earlier_scope(view: View, rule: Resource) -> bool:
    """Return whether an alert rule is older than scopes, and may still read all namespaces.

    A rule is suspended if its owner may not read them, but that check needs an owner.
    """
    if FROM_BEFORE_SCOPES not in rule.own:
        return False
    ownership = view.ownerships().get(rule.key)
    return ownership is None or bool(ownership.owner)


def has_unlisted_scope(view: View, rule: Resource) -> bool:
    """Return whether a team's rule reports all namespaces only because it predates scopes."""
    spec = RuleSpec.model_construct(**rule.body)
    is_teams = rule.namespace != GLOBAL_CHANNEL_NAMESPACE
    states_scope = spec.namespaces or _has_selectors(spec)
    return is_teams and not states_scope and keeps_earlier_scope(view, rule)


def recipients_of(view: View, spec: RuleSpec, namespace: str) -> Iterator[str]:
    for key in channel_keys(spec.channels, namespace):
        if (rota := view.resource(key)) and rota.kind == "rota":
            yield from rota.refs
        else:
            yield key
