"""Who has which access: people, teams, roles and keys, as the cluster knows them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable
from typing import Final, NamedTuple

from engine.guard.access import Access, Grant
from engine.guard.need import Need
from engine.guard.places import places
from engine.guard.roles import BUILT_IN, role_of
from engine.model.kinds.key import KeySpec
from engine.model.kinds.team import TeamSpec
from engine.model.kinds.user import Identity, UserSpec
from engine.model.resource import Resource

GRANTERS_MAX: Final = 3
ACCESSES_MAX: Final = 10_000
"""So many people are remembered: an identity provider may know any number."""
PASSWORD: Final = "password"  # noqa: S105  # a field
"""Where a person's resource has the sealed hash of it."""
_GRANTING: Final = Need("admin:users")


KINDS: Final = ("role", "user", "team", "key")
_Roles = defaultdict[str, list[tuple[str, tuple[str, ...]]]]
"""By person or group: a role, and in which namespaces."""


class KnownKey(NamedTuple):
    """A key by one of the texts that stand for it, which is good until then; always if empty."""

    name: str
    until: str
    spec: KeySpec


class Directory:
    """See the module; made anew when one of them changes.

    Args:
        resources: those of a kind, by its name.
        groups: roles that groups of the identity provider give everywhere.
        identity: looks up the last known groups of a name; pass `View.identity`.

    Attributes:
        local_names: the case-folded names of users with a password or a certificate.
        certified: keys, and people by their names, by what their certificates say.
        chatting: people by their accounts in chats.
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
        own = {one.name: role_of(one.body) for one in resources("role")}
        self.roles = own | BUILT_IN
        self.users = {one.name: UserSpec.model_validate(one.body) for one in resources("user")}
        self.teams = {one.name: TeamSpec.model_validate(one.body) for one in resources("team")}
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
        specs = {one.name: KeySpec.model_validate(one.body) for one in resources("key")}
        self.keys = {
            digest: KnownKey(one.name, until, specs[one.name])
            for one in resources("key")
            for digest, until in one.own.get("hashes", {}).items()
        }
        self.certified: dict[str, list[KnownKey | str]] = defaultdict(list)
        for name, spec in specs.items():
            if spec.certificate:
                self.certified[spec.certificate].append(KnownKey(name, "", spec))
        self.chatting: dict[str, list[str]] = defaultdict(list)
        self.names_by_subject: dict[str, list[str]] = defaultdict(list)
        for name, user in self.users.items():
            if user.sso_subject:
                self.names_by_subject[user.sso_subject].append(name)
            if user.certificate:
                self.certified[user.certificate].append(name)
            for account in user.chat:
                self.chatting[account].append(name)

    def access(
        self, user: str, groups: Collection[str] = (), *, is_local: bool = True, alias: str = ""
    ) -> Access:
        """What a person may do who belongs to these groups of the identity provider.

        Who is not local owns nothing here: a key of theirs would serve the next of that name.
        The roles and the lock of `alias` apply as well.
        """
        key = (user, frozenset(groups), is_local, alias)
        known = self._accesses.get(key)
        if known is None:
            specs = {name: self.users.get(name, UserSpec()) for name in (user, alias or user)}
            is_enabled = all(spec.enabled for spec in specs.values())
            bindings = [
                *((role, spec.namespaces) for spec in specs.values() for role in spec.roles),
                *(binding for name in specs for binding in self._roles_of_member.get(name, ())),
                *(one for group in groups for one in self._roles_of_group.get(group, ())),
            ]
            grants = [grant for role, where in bindings for grant in self._granted((role,), where)]
            person = user if is_local else ""
            if len(self._accesses) >= ACCESSES_MAX:
                self._accesses.clear()
            known = self._accesses[key] = Access(grants if is_enabled else (), person=person)
        return known

    def current_access(self, name: str) -> Access:
        """What a user or service client may do now, for decisions made without their token.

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
        """Whether a name has a user document, or a role in a team."""
        return name in self.users or name in self._roles_of_member

    @property
    def groups(self) -> tuple[str, ...]:
        """The groups of identity providers that give a role, in the settings or in a team."""
        return tuple(self._roles_of_group)

    def known_groups(self, groups: Iterable[str]) -> tuple[str, ...]:
        """Those of some groups that give a role here; people may be in thousands of others."""
        return tuple(group for group in groups if group in self._roles_of_group)

    def access_of_key(self, spec: KeySpec) -> Access:
        """What a program may do; never more than whoever its key belongs to."""
        known = self._accesses_of_keys.get(spec)
        if known is None:
            bounds = self.access(spec.owner) if spec.owner else None
            grants = self._granted(spec.roles, spec.namespaces)
            if spec.owner and not spec.roles:
                grants = [Grant(("*",), places(spec.namespaces))]
            known = self._accesses_of_keys[spec] = Access(grants, within=bounds)
        return known

    def who_can(self, need: Need) -> tuple[str, ...]:
        """The people who have what is needed, by name; groups of an identity provider aside."""
        people = sorted(self.users.keys() | self._roles_of_member.keys())
        return tuple(name for name in people if self.access(name).permits(need, name))

    def granters(self) -> tuple[str, ...]:
        """Some who can give people more roles."""
        return self.who_can(_GRANTING)[:GRANTERS_MAX]

    def _granted(self, roles: Iterable[str], namespaces: tuple[str, ...]) -> list[Grant]:
        where = places(namespaces)
        return [
            Grant(role.permissions, where, role.denied, role.tags, role.not_own)
            for name in roles
            if (role := self.roles.get(name)) is not None
        ]
