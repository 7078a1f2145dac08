"""Callers by what they show: a key of the configuration or the cluster, or a session."""

from __future__ import annotations

import hmac
from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING

from app.auth.chats import Chats
from app.auth.jwks import Untrusted
from app.auth.keys import digest, is_past
from app.auth.last_use import LastUse
from app.auth.oidc import OpenId
from app.auth.oidc_failures import WHY
from app.auth.sessions import PREFIX, Sessions, all_of, proof_of
from app.config import AuthSettings
from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.guard.access import FULL
from engine.guard.caller import ANONYMOUS, OF_KEYS, Caller
from engine.guard.directory import KINDS, PASSWORD, Directory, KnownKey
from engine.model.resource import Resource, key_of
from engine.raft.store import Store

if TYPE_CHECKING:
    from app.auth.bindings import Bindings


class Callers:
    """See the module.

    Args:
        settings: has keys that stand in the configuration; they may do everything.
        store: has people, teams, roles and the keys of the cluster.
        clock: says whether a key is still good.
        sessions: of people who logged in.

    Attributes:
        oidc: the identity provider, and what it says of people and programs.
        chats: what they send.
    """

    def __init__(
        self,
        settings: AuthSettings,
        store: Store,
        clock: Clock,
        sessions: Sessions,
    ):
        self.sessions = sessions
        self.oidc = OpenId(settings.oidc, sessions.keyring, clock)
        self.chats = Chats(store.view, sessions.keyring, clock)
        roles = settings.oidc.roles
        self._groups = [(group, role) for role, groups in roles.items() for group in groups]
        self._keys = [(key.name, key.key.encode()) for key in settings.keys]
        self._store = store
        self._view = store.view
        self._clock = clock
        self.last_use = LastUse()
        self._known: tuple[int, dict[str, list[Resource]], Directory] | None = None

    @property
    def directory(self) -> Directory:
        """Who has which access now."""
        changes = self._view.resource_changes
        if self._known is None or self._known[0] != changes:
            people = {kind: self._view.resources(kind) for kind in KINDS}
            if self._known is not None and self._known[1] == people:
                self._known = changes, people, self._known[2]  # others changed, such as secrets
            else:
                made = Directory(people.__getitem__, self._groups, identity=self._view.identity)
                self._known = changes, people, made
        return self._known[2]

    @cached_property
    def bindings(self) -> Bindings:
        """Maps the users and clients of identity providers to accounts; loaded at first use."""
        from app.auth.bindings import Bindings

        return Bindings(self._store, self._clock, lambda: self.directory, self.refusal_of)

    def by_key(self, text: str, address: str = "") -> Caller | None:
        """Whoever a text stands for; None where it stands for nobody now."""
        if text.startswith(PREFIX):
            return self._by_session(text, address)
        found = ""
        # Every key is compared, so that the time taken does not tell which one was near.
        for name, key in self._keys:
            if hmac.compare_digest(key, text.encode()):
                found = name
        if found:
            return Caller(found, FULL, address)
        known = self.directory.keys.get(digest(text))
        return self._of_key(known, address) if known is not None else None

    def by_certificate(self, names: Iterable[str], address: str = "") -> Caller | None:
        """Whoever a verified certificate stands for by what it says; nobody, if for several."""
        certified = self.directory.certified
        found = [one for name in names for one in certified.get(name, ())]
        if len({one if isinstance(one, str) else OF_KEYS + one.name for one in found}) != 1:
            return None
        if isinstance(known := found[0], KnownKey):
            return self._of_key(known, address)
        return self._of_person(known, address)

    def by_chat(self, account: str, address: str = "") -> Caller | None:
        """Whoever an account in a chat belongs to; nobody, if to several."""
        found = self.directory.chatting.get(account, ())
        return self._of_person(found[0], address) if len(found) == 1 else None

    def _of_person(self, name: str, address: str) -> Caller | None:
        """The caller that a person with a document of their own is, unless they are locked."""
        directory = self.directory
        if not directory.users[name].enabled:
            return None
        return Caller(name, directory.access(name), address, directory.granters)

    def _of_key(self, known: KnownKey, address: str) -> Caller | None:
        """The caller that a key of the cluster stands for, while it is good."""
        directory = self.directory
        if not known.spec.enabled:
            return None
        now = self._clock.now_us()
        if any(is_past(end, now) for end in (known.until, known.spec.expires_at)):
            return None
        self.last_use.note(key_of("key", "", known.name), now)
        access = directory.access_of_key(known.spec)
        return Caller(f"{OF_KEYS}{known.name}", access, address, directory.granters)

    def _by_session(self, text: str, address: str) -> Caller | None:
        """Whoever began a session, unless it ended: by its time, a new password, or a lock."""
        session = self.sessions.read(text)
        if session is None:
            return None
        ended = map(self._view.ended_until, (session.name, all_of(session.user)))
        if max(ended) >= session.ends_us:
            return None
        directory = self.directory
        user = directory.users.get(session.user)
        if user is not None and not user.enabled:
            return None
        # Without a password's proof it was begun by the identity provider, for whom the name of a
        # local account is somebody else's.
        is_local = session.user.casefold() in directory.local_names
        if session.proof != proof_of(self.password_of(session.user)) or (
            is_local and not session.proof
        ):
            return None
        access = directory.access(session.user, session.groups, is_local=bool(session.proof))
        return Caller(session.user, access, address, directory.granters)

    async def record_groups(self, text: str) -> None:
        """Store the groups of an accepted credential, if it is a single sign-on session."""
        session = self.sessions.read(text) if self.oidc.login else None
        if session is not None and not session.proof:
            await self.bindings.record_session(session)

    async def by_token(self, text: str, address: str = "") -> Caller:
        """Whoever a JWT of an outside issuer stands for.

        Raises:
            Untrusted: it is not good, or of somebody who is not let in.
        """
        account = await self.bindings.admit(await self.oidc.tokens.read(text))
        if account.refusal:
            raise Untrusted(f"is refused: {WHY[account.refusal]}")
        directory = self.directory
        access = directory.access(account.name, account.groups, is_local=False, alias=account.alias)
        return Caller(account.name, access, address, directory.granters)

    def refusal_of(self, name: str) -> str:
        """Why whom the identity provider calls so is not let in, as a code of `WHY`; else empty.

        Local accounts, keys of the configuration and nodes keep their names to themselves, in any
        letter case: what they do must not look like somebody else's doing.
        """
        user = self.directory.users.get(name)
        if user is not None and not user.enabled:
            return "locked"
        others = {ANONYMOUS, *(key for key, _ in self._keys)}
        others |= {node.node for node in self._view.nodes()}
        taken = self.directory.local_names | {one.casefold() for one in others}
        return "taken" if name.casefold() in taken else ""

    def password_of(self, user: str) -> str:
        """The hash of somebody's password, as it is sealed; empty where there is none."""
        stored = self._view.resource(key_of("user", "", user))
        return str(stored.own.get(PASSWORD, "")) if stored else ""

    def last_use_of(self, key: str) -> Instant | None:
        """When a key was used last, by its resource: here a moment ago, elsewhere minutes."""
        return max(self.last_use.of(key), self._view.last_use(key) or 0) or None
