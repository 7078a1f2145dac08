"""Maps tokens and single sign-on logins to accounts, and records these bindings.

A name can change or be reused at the identity provider, so an account is bound to the issuer and
subject that first use it. Logins and bearer tokens both pass through `Bindings.admit`.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from functools import lru_cache
from typing import Final, NamedTuple

import structlog
from msgspec import structs

from app.auth.oidc_failures import LOGIN_FAILURES
from app.auth.oidc_tokens import Principal
from app.auth.sessions import Session
from engine.core.clock import SECOND_US, Clock
from engine.core.errors import ChronosError
from engine.guard.directory import Directory
from engine.model.kinds.role import permissions
from engine.model.kinds.user import Identity
from engine.raft.store import Store
from engine.state.messages.callers import RecordIdentity

log = structlog.get_logger(__name__)

WRITE_TIMEOUT_S: Final = 2.0
PAUSE_US: Final = 10 * SECOND_US
"""After an identity write times out, further writes are skipped for this long."""
_ATTEMPTS: Final = 2
_WARNINGS_MAX: Final = 1_000


class Admission(NamedTuple):
    """The account that a principal maps to. If refused, `refusal` is a `LOGIN_FAILURES` key.

    `former_name` is a service client's name without `client:`. If it has roles, it is the `alias`.
    """

    name: str
    groups: tuple[str, ...] = ()
    alias: str = ""
    refusal: str = ""
    former_name: str = ""


class _Index(NamedTuple):
    """The stored identities by issuer and subject, and the aliases of service clients."""

    names: dict[tuple[str, str], str]
    aliases: frozenset[str]


class Bindings:
    """Maps principals to accounts, and writes an identity only when it is new or has changed.

    Args:
        store: holds the identities.
        clock: times the pause after a write that timed out.
        directory: returns the current users, teams and roles.
        refusal_of: returns the code of `LOGIN_FAILURES` for a name that is locked or reserved.
    """

    def __init__(
        self,
        store: Store,
        clock: Clock,
        directory: Callable[[], Directory],
        refusal_of: Callable[[str], str],
    ):
        self._store = store
        self._view = store.view
        self._clock = clock
        self._directory = directory
        self._refusal_of = refusal_of
        self._index: tuple[int, _Index] | None = None
        self._writing = asyncio.Lock()
        self._paused_until_us = 0
        self._warn_once = lru_cache(_WARNINGS_MAX)(_warn)

    async def admit(self, principal: Principal) -> Admission:
        """Return the account of a verified principal, binding it at its first use.

        Without a leader, or until all nodes are upgraded, nothing is written: stored bindings are
        enforced, and an unbound name is admitted.
        """
        await self._write(lambda: self._change_for(principal))
        admission = self._resolve(principal)
        problem = admission.refusal
        if principal.has_groups_overage and not problem:
            problem = "overage"
            if not admission.groups and not self._directory().has_user(admission.name):
                admission = admission._replace(refusal=problem)
        if problem:
            self._warn_once(principal, admission, problem)
        return admission

    async def record_session(self, session: Session) -> None:
        """Store the groups of a single sign-on session whose login could not store them.

        This happens if the cluster had no leader at the time.
        """

        def change() -> RecordIdentity | None:
            stored = self._view.identity(session.user) or Identity()
            groups = tuple(sorted({*session.groups}))
            identity = structs.replace(stored, groups=groups, issued_us=session.began_us)
            return self._change(session.user, identity)

        await self._write(change)

    def _resolve(self, principal: Principal) -> Admission:
        groups = self._directory().known_groups(principal.groups)
        if not principal.subject:
            former_name = principal.alias if self._is_unclaimed(principal.alias) else ""
            alias = former_name if self._directory().has_user(former_name) else ""
            refusal = self._refusal_of(principal.name) or (alias and self._refusal_of(alias))
            return Admission(principal.name, groups, alias, refusal, former_name)
        name = self._account_of(principal)
        refusal = self._refusal_of(name)
        if not refusal and self._belongs_to_another(name, principal):
            refusal = "bound"
        if not refusal and self._claims_an_administrator(name, principal, groups):
            refusal = "unconfirmed"
        if not refusal and not principal.is_named:
            # A token without a name has an account of its own, but must not escape a lock.
            refusal = self._refusal_of(
                self._current_index().names.get((principal.issuer, name), name)
            )
        return Admission(name, groups, refusal=refusal)

    def _account_of(self, principal: Principal) -> str:
        """Return the account name for an identity provider's user or client.

        That is the user configured with its subject ID, else the account that it was bound to at
        first use, else the name in its token.
        """
        if declared := self._directory().names_by_subject.get(principal.subject):
            return principal.name if principal.name in declared else declared[0]
        if not principal.is_named:
            return principal.name
        return self._current_index().names.get(
            (principal.issuer, principal.subject), principal.name
        )

    def _belongs_to_another(self, name: str, principal: Principal) -> bool:
        directory, stored = self._directory(), self._view.identity(name)
        if (user := directory.users.get(name)) and user.sso_subject:
            return user.sso_subject != principal.subject
        if stored is None or not stored.subject:
            return name in self._current_index().aliases
        if stored.issuer != principal.issuer:
            # The configured provider was replaced. A name without roles of its own moves to the new
            # provider.
            return directory.has_user(name)
        return stored.subject != principal.subject

    def _claims_an_administrator(
        self, name: str, principal: Principal, groups: tuple[str, ...]
    ) -> bool:
        """Return whether a first login would make an administrator of whoever presents the name.

        Many providers let users choose their names.
        """
        directory, stored = self._directory(), self._view.identity(name)
        user = directory.users.get(name)
        if (user and user.sso_subject) or (stored and stored.subject) or not principal.is_named:
            return False
        by_name, by_groups = directory.access(name), directory.access("", groups)
        return any(
            by_name.namespaces_with(permission).except_for(by_groups.namespaces_with(permission))
            for permission in permissions()
            if permission.startswith("admin:")
        )

    def _is_unclaimed(self, alias: str) -> bool:
        """Return whether an OAuth client's legacy user name belongs to no person."""
        directory, stored = self._directory(), self._view.identity(alias)
        user = directory.users.get(alias)
        is_bound = (user and user.sso_subject) or (stored and stored.subject)
        return not is_bound and self._refusal_of(alias) != "taken"

    def _current_index(self) -> _Index:
        changes = self._view.resource_changes
        if self._index is None or self._index[0] != changes:
            identities = self._view.identities()
            names = {
                (identity.issuer, identity.subject): name
                for name, identity in identities.items()
                if identity.is_named
            }
            aliases = frozenset(identity.alias for identity in identities.values())
            self._index = changes, _Index(names, aliases)
        return self._index[1]

    def _change_for(self, principal: Principal) -> RecordIdentity | None:
        admission = self._resolve(principal)
        if admission.refusal:
            return None
        groups = {*admission.groups}
        if not principal.subject:
            groups.discard(principal.name)  # a client's own name always counts as a group
        identity = Identity(
            issuer=principal.issuer,
            subject=principal.subject,
            is_named=principal.is_named,
            groups=tuple(sorted(groups)),
            issued_us=principal.issued_us,
            alias=admission.alias,
        )
        return self._change(admission.name, identity)

    def _change(self, name: str, identity: Identity) -> RecordIdentity | None:
        stored = self._view.identity(name)
        if not _supersedes(identity, stored or Identity()):
            return None
        return RecordIdentity(name=name, identity=identity, previous=stored)

    async def _write(self, change: Callable[[], RecordIdentity | None]) -> None:
        """Write a change to a user's single sign-on identity, if any, to the Raft log.

        Failures are logged and do not refuse the caller.
        """
        if change() is None:
            return
        async with self._writing:
            for _ in range(_ATTEMPTS):  # another node may have written first
                command = change()
                if command is None or self._clock.monotonic_us() < self._paused_until_us:
                    return
                try:
                    async with asyncio.timeout(WRITE_TIMEOUT_S):
                        await self._store.propose(command, actor="sso")
                except (TimeoutError, ChronosError) as error:
                    if isinstance(error, TimeoutError):
                        self._paused_until_us = self._clock.monotonic_us() + PAUSE_US
                    reason = str(error) or "no leader responded in time"
                    log.warning("single sign-on identity not stored", reason=reason)
                    return


def _supersedes(presented: Identity, stored: Identity) -> bool:
    """Return whether an SSO identity is new to its account or has newer, different groups."""
    binding = presented.issuer, presented.subject
    if presented.subject and binding != (stored.issuer, stored.subject):
        return True
    if presented.is_named and not stored.is_named:
        return True
    new, old = ({*identity.groups, identity.alias} - {""} for identity in (presented, stored))
    if presented.issued_us == stored.issued_us:
        return new > old  # the same token, one of whose groups has been given a role since
    return presented.issued_us > stored.issued_us and new != old


def _warn(principal: Principal, admission: Admission, problem: str) -> None:
    log.warning(
        "single sign-on refused" if admission.refusal else "single sign-on groups are missing",
        user=admission.name,
        issuer=principal.issuer,
        subject=principal.subject,
        reason=LOGIN_FAILURES[problem],
    )
