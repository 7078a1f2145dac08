"""Compliance checks of who can access the cluster, and with which permissions."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from app.auth.keys import is_past
from app.features.compliance.checks import check
from app.features.compliance.findings import Findings, listed
from app.features.compliance.inventory import principals, valid_keys
from app.node.services import Services
from engine.core.clock import DAY_US
from engine.guard.access import Access
from engine.guard.caller import KEY_NAME_PREFIX, responsible_user
from engine.guard.escalation import GRANT_ANYTHING
from engine.guard.namespace_set import NamespaceSet, union
from engine.guard.need import Need

_WRITE: Final = ("job:create", "job:update", "workflow:create", "workflow:update")


@check("Set auth.type to api_key, and give users accounts or single sign-on.")
def login(services: Services, findings: Findings) -> None:
    """Check that callers have to authenticate."""
    if _is_authenticated(services, findings):
        findings.passed("This node requires authentication (auth.type is api_key)")


@check("Give each user and program its own key, and remove auth.keys from the settings file.")
def named_callers(services: Services, findings: Findings) -> None:
    """Check that every credential belongs to one named user."""
    if not _is_authenticated(services, findings):
        return
    for key in services.config.auth.keys:
        findings.failed("Keys that anyone who reads the settings file can use", key.name)
    for name, spec in valid_keys(services).items():
        if not spec.owner:
            findings.manual(
                "Chronos cannot see who uses API keys without an owner", KEY_NAME_PREFIX + name
            )
    users = {user.name for user in principals(services) if user.kind == "user"}
    if users:
        findings.passed("Every account and API key belongs to a named user", *users)


@check("Remove admin:roles from users, keys and groups that do not need it every day.")
def few_administrators(services: Services, findings: Findings, most: int = 5) -> None:
    """Check that at most `most` users and keys can grant themselves any permission."""
    _limit(services, findings, "are administrators", _is_administrator, most)


@check("Remove command:run from users, keys and groups that do not need it.")
def few_run_commands(services: Services, findings: Findings, most: int = 5) -> None:
    """Check that at most `most` users and keys can run commands (node, worker or SSH)."""
    _limit(
        services,
        findings,
        "can run commands",
        lambda access: access.namespaces_with("command:run"),
        most,
    )


@check("Set expires_at on every API key, and remove auth.keys from the settings file.")
def keys_expire(services: Services, findings: Findings, days: int = 365) -> None:
    """Check that every API key expires within `days` days."""
    for key in services.config.auth.keys:
        findings.failed("Keys in the settings file, which never expire", key.name)
    limit = services.clock.now_us() + days * DAY_US
    keys = valid_keys(services)
    if not keys:
        findings.unknown("There are no API keys to check")
    for name, spec in keys.items():
        if is_past(spec.expires_at, limit):
            findings.passed(f"All API keys expire within {days} days", KEY_NAME_PREFIX + name)
        else:
            findings.failed(
                f"API keys that do not expire within {days} days", KEY_NAME_PREFIX + name
            )


@check(
    "Give everyone who can write jobs or workflows a role with job:enable under both permissions "
    "and not_own, and remove auth.keys from the settings file."
)
def four_eyes(services: Services, findings: Findings) -> None:
    """Check that only administrators can enable their own changes to jobs and workflows."""
    if not _is_authenticated(services, findings):
        return
    everyone = list(principals(services))
    exempt = {
        user.name for user in everyone if user.kind == "user" and _is_administrator(user.access)
    }
    non_admins = [
        (kind, name, access)
        for kind, name, access in everyone
        if not (kind == "user" and name in exempt)
        and not (kind == "group" and _is_administrator(access))
    ]
    written_by_any = union(_writes(access) for *_, access in non_admins)
    enabled_by_any = union(_enables_own(access) for *_, access in non_admins)
    for kind, name, access in non_admins:
        if _can_skip_review(access):
            label = f"group {name}" if kind == "group" else name
            findings.failed("Users, keys and groups that can enable their own changes", label)
        elif kind == "group" and (
            _writes(access).within(enabled_by_any) or _enables_own(access).within(written_by_any)
        ):
            text = "Members of these groups can enable their own changes if they have another role"
            findings.manual(text, name)
    _check_versions(services, findings, {name: access for _, name, access in everyone})
    for repository in filter(services.view.is_active, services.view.resources("repository")):
        findings.manual("Chronos cannot see who reviews changes in Git", repository.name)
    if written_by_any:
        findings.passed(f"Only administrators ({listed(exempt)}) can enable their own changes")
    else:
        findings.manual(
            "Only administrators can change jobs, and Chronos requires no review of them"
        )


def _check_versions(services: Services, findings: Findings, accesses: dict[str, Access]) -> None:
    """Check that no job can run in a version that should have been approved and was not.

    A version from before reviews were recorded was approved if its job is enabled.
    """
    for job in services.view.jobs():
        name = f"{job.namespace}/{job.name}"
        if job.needs_review:
            findings.passed("Versions that cannot run until they are approved", name)
        elif not (job.enabled or job.approved_by):
            editor = responsible_user(services.view, job.updated_by)
            access = accesses.get(job.updated_by) or accesses.get(editor)
            need = Need("job:enable", job.namespace, job.spec.tags)
            if access is None or access.requires_review(need, "author"):
                findings.manual("Disabled jobs that can run without a recorded approval", name)


def _is_authenticated(services: Services, findings: Findings) -> bool:
    """Return whether this node checks credentials, and record a failure if it does not.

    Without authentication, permissions restrict no caller.
    """
    if services.config.auth.type == "none":
        findings.failed("Anyone who can reach this node has every permission (auth.type is none)")
        return False
    return True


def _limit(
    services: Services,
    findings: Findings,
    description: str,
    has_permission: Callable[[Access], object],
    most: int,
) -> None:
    """Check that at most `most` users and keys have a permission."""
    if not _is_authenticated(services, findings):
        return
    everyone = list(principals(services))
    holders = [principal for principal in everyone if has_permission(principal.access)]
    names = {holder.name for holder in holders if holder.kind != "group"}
    if len(names) > most:
        findings.failed(
            f"{len(names):,} users and keys {description}, and the limit is {most}", *names
        )
    elif everyone:
        findings.passed(f"Users and keys that {description} (at most {most}): {listed(names)}")
    for group in (holder.name for holder in holders if holder.kind == "group"):
        findings.manual(f"Chronos cannot count the members of groups that {description}", group)


def _is_administrator(access: Access) -> bool:
    return access.permits(GRANT_ANYTHING)


def _writes(access: Access) -> NamespaceSet:
    return union(map(access.namespaces_with, _WRITE))


def _enables_own(access: Access) -> NamespaceSet:
    return access.namespaces_with("job:enable", own=True)


def _can_skip_review(access: Access) -> bool:
    """Return whether a caller can save an enabled job or workflow without a review.

    Saving one does not by itself require `job:enable`.
    """
    return any(
        not access.requires_review(Need("job:enable", namespace, tags), "author")
        for namespace, tags in access.scopes()
        if any(access.permits(Need(permission, namespace, tags)) for permission in _WRITE)
    )
