"""Directory of the cluster's users, teams, roles and API keys, and their permissions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple

from engine.guard.access import Access, Grant
from engine.guard.namespace_set import namespace_set_of
from engine.guard.need import Need
from engine.guard.roles import BUILT_IN, role_of
from engine.model.kinds.key import KeySpec
from engine.model.kinds.team import TeamSpec
from engine.model.kinds.user import Identity, UserSpec
from engine.model.permission import NAMESPACE_ADMIN
from engine.model.resource import Resource

GRANTERS_MAX: Final = 3
ACCESSES_MAX: Final = 10_000
"""Maximum number of users whose access is cached. An identity provider may have any number."""
PASSWORD: Final = "password"  # a field name
"""Field of a user resource that holds the sealed password hash."""
_GRANTING: Final = Need("admin:users")


KINDS: Final = ("role", "user", "team", "key")
_Roles = defaultdict[str, list[tuple[str, tuple[str, ...]]]]
"""Role bindings by user or group, each a role and the namespaces in which it applies."""


class KnownKey(NamedTuple):
    """An API key as identified by one of its tokens, valid until `until` (forever if empty)."""

    name: str
    until: str
    spec: KeySpec


class Directory:
    """Snapshot of users, teams, roles and API keys, rebuilt whenever one of them changes.

    Args:
        resources: returns the resources of a kind.
        groups: cluster-wide roles of the identity provider's groups.
        identity: looks up the last known groups of a name; pass `View.identity`.

    Attributes:
        local_names: the case-folded names of users with a password or a certificate.
        by_certificate: API keys and user names, by the identity in their certificate.
        users_by_chat_account: user names by chat account.
        names_by_subject: the users that an administrator bound to each subject.
    """

    def __init__(
        self,
        resources: Callable[[str], Iterable[Resource]],
        groups: Iterable[tuple[str, str]] = (),
        *,
        identity: Callable[[str], Identity | None],
    ):
        self._identity = identity
        self.local_names = {
            user.name.casefold()
            for user in resources("user")
            if PASSWORD in user.own or user.body.get("certificate")
        }
        custom_roles = {resource.name: role_of(resource.body) for resource in resources("role")}
        self.roles = custom_roles | BUILT_IN
        self.users = {
            resource.name: UserSpec.model_validate(resource.body) for resource in resources("user")
        }
        self.teams = {
            resource.name: TeamSpec.model_validate(resource.body) for resource in resources("team")
        }
        self._roles_of_member: _Roles = defaultdict(list)
        self._roles_of_group: _Roles = defaultdict(list)
        for team in self.teams.values():
            if team.namespaces:
                for member, role in team.members.items():
                    self._roles_of_member[member].append((role, team.namespaces))
                for group, role in team.groups.items():
                    self._roles_of_group[group].append((role, team.namespaces))
        for group, role in groups:
            self._roles_of_group[group].append((role, ()))
        self._accesses: dict[tuple[str, frozenset[str], bool, str], Access] = {}
        self._accesses_of_keys: dict[KeySpec, Access] = {}
        specs = {
            resource.name: KeySpec.model_validate(resource.body) for resource in resources("key")
        }
        self.keys = {
            digest: KnownKey(resource.name, until, specs[resource.name])
            for resource in resources("key")
            for digest, until in resource.own.get("hashes", {}).items()
        }
        self.by_certificate: dict[str, list[KnownKey | str]] = defaultdict(list)
        for name, spec in specs.items():
            if spec.certificate:
                self.by_certificate[spec.certificate].append(KnownKey(name, "", spec))
        self.users_by_chat_account: dict[str, list[str]] = defaultdict(list)
        self.names_by_subject: dict[str, list[str]] = defaultdict(list)
        for name, user in self.users.items():
            if user.sso_subject:
                self.names_by_subject[user.sso_subject].append(name)
            if user.certificate:
                self.by_certificate[user.certificate].append(name)
            for account in user.chat:
                self.users_by_chat_account[account].append(name)

    def access(
        self, user: str, groups: Collection[str] = (), *, is_local: bool = True, alias: str = ""
    ) -> Access:
        """Return the permissions of a user who is in these groups of the identity provider.

        A user without a local account is not treated as the owner of any resource, because their
        API key would pass to the next user with that name. The roles of `alias` apply as well, and
        so does its lock.
        """
        key = (user, frozenset(groups), is_local, alias)
        cached = self._accesses.get(key)
        if cached is None:
            specs = {name: self.users.get(name, UserSpec()) for name in (user, alias or user)}
            is_enabled = all(spec.enabled for spec in specs.values())
            bindings = [
                *((role, spec.namespaces) for spec in specs.values() for role in spec.roles),
                *(binding for name in specs for binding in self._roles_of_member.get(name, ())),
                *(binding for group in groups for binding in self._roles_of_group.get(group, ())),
            ]
            grants = [
                grant
                for role, namespaces in bindings
                for grant in self._grants_of_roles((role,), namespaces)
            ]
            person = user if is_local else ""
            if len(self._accesses) >= ACCESSES_MAX:
                self._accesses.clear()
            cached = self._accesses[key] = Access(grants if is_enabled else (), person=person)
        return cached

    def current_access(self, name: str) -> Access:
        """Return the current permissions of a user or service client, without their token.

        It combines the user document, team memberships and the groups last presented. A locked or
        unknown name has no permissions. For API keys, use `access_of_key`.
        """
        if name.casefold() in self.local_names:
            return self.access(name)
        identity = self._identity(name) or Identity()
        # Only a service client has a colon in its name, and that name counts as a group.
        groups = (name, *identity.groups) if ":" in name else identity.groups
        return self.access(name, groups, is_local=False, alias=identity.alias)

    def has_user(self, name: str) -> bool:
        """Return whether a name has a user document, or a role in a team."""
        return name in self.users or name in self._roles_of_member

    @property
    def groups(self) -> tuple[str, ...]:
        """The groups of identity providers that give a role, in the settings or in a team."""
        return tuple(self._roles_of_group)

    def known_groups(self, groups: Iterable[str]) -> tuple[str, ...]:
        """Return those of the groups that give a role. Users may be in thousands of others."""
        return tuple(group for group in groups if group in self._roles_of_group)

    def access_of_key(self, spec: KeySpec) -> Access:
        """Return the permissions of an API key, which never exceed those of its owner."""
        cached = self._accesses_of_keys.get(spec)
        if cached is None:
            bounds = self.access(spec.owner) if spec.owner else None
            grants = self._grants_of_roles(spec.roles, spec.namespaces)
            if spec.owner and not spec.roles:
                grants = [Grant(("*", NAMESPACE_ADMIN), namespace_set_of(spec.namespaces))]
            cached = self._accesses_of_keys[spec] = Access(grants, within=bounds)
        return cached

    def users_with(self, need: Need) -> tuple[str, ...]:
        """Return the users who have a permission, ignoring the identity provider's groups."""
        people = sorted(self.users.keys() | self._roles_of_member.keys())
        return tuple(name for name in people if self.access(name).permits(need, name))

    def granters(self) -> tuple[str, ...]:
        """Return a few users who can grant roles to others."""
        return self.users_with(_GRANTING)[:GRANTERS_MAX]

    def _grants_of_roles(self, roles: Iterable[str], namespaces: tuple[str, ...]) -> list[Grant]:
        scope = namespace_set_of(namespaces)
        return [
            Grant(role.permissions, scope, role.denied, role.tags, role.not_own)
            for name in roles
            if (role := self.roles.get(name)) is not None
        ]
