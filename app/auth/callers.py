"""Identifies callers by API key, session, token, client certificate or chat account."""

from __future__ import annotations

import hmac
from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING

from app.auth.chats import ChatVerifier
from app.auth.jwks import Untrusted
from app.auth.keys import digest, is_past
from app.auth.last_use import LastUse
from app.auth.oidc import OpenId
from app.auth.oidc_failures import LOGIN_FAILURES
from app.auth.sessions import PREFIX, Sessions, all_sessions_key, password_proof
from app.config.auth import AuthSettings
from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.guard.access import FULL_ACCESS
from engine.guard.caller import ANONYMOUS, KEY_NAME_PREFIX, Caller
from engine.guard.directory import KINDS, PASSWORD, Directory, KnownKey
from engine.model.resource import Resource, key_of
from engine.raft.store import Store

if TYPE_CHECKING:
    from app.auth.bindings import Bindings


class Callers:
    """Resolves credentials to callers and their permissions.

    Args:
        settings: holds the API keys from the configuration file, which have full access.
        store: holds the cluster's users, teams, roles and API keys.
        clock: used to check whether a key has expired.
        sessions: the sessions of logged-in users.

    Attributes:
        oidc: authenticates users and clients through the identity provider.
        chats: verifies messages from chat services.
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
        self.chats = ChatVerifier(store.view, sessions.keyring, clock)
        roles = settings.oidc.roles
        self._groups = [(group, role) for role, groups in roles.items() for group in groups]
        self._keys = [(key.name, key.key.encode()) for key in settings.keys]
        self._store = store
        self._view = store.view
        self._clock = clock
        self.last_use = LastUse()
        self._cached_directory: tuple[int, dict[str, list[Resource]], Directory] | None = None

    @property
    def directory(self) -> Directory:
        """The current users, teams, roles and API keys, with their permissions."""
        changes = self._view.resource_changes
        if self._cached_directory is None or self._cached_directory[0] != changes:
            people = {kind: self._view.resources(kind) for kind in KINDS}
            if self._cached_directory is not None and self._cached_directory[1] == people:
                # only other resources changed, such as secrets
                self._cached_directory = changes, people, self._cached_directory[2]
            else:
                directory = Directory(
                    people.__getitem__, self._groups, identity=self._view.identity
                )
                self._cached_directory = changes, people, directory
        return self._cached_directory[2]

    @cached_property
    def bindings(self) -> Bindings:
        """The mapping from identity provider users and clients to accounts, loaded lazily."""
        from app.auth.bindings import Bindings

        return Bindings(self._store, self._clock, lambda: self.directory, self.refusal_of)

    def by_key(self, text: str, address: str = "") -> Caller | None:
        """Return the caller for an API key or session token, or None if it is not valid."""
        if text.startswith(PREFIX):
            return self._by_session(text, address)
        matched_name = ""
        # Compare every key, so that the timing does not reveal which one was a near match.
        for name, key in self._keys:
            if hmac.compare_digest(key, text.encode()):
                matched_name = name
        if matched_name:
            return Caller(matched_name, FULL_ACCESS, address)
        known_key = self.directory.keys.get(digest(text))
        return self._of_key(known_key, address) if known_key is not None else None

    def by_certificate(self, names: Iterable[str], address: str = "") -> Caller | None:
        """Return the caller for a verified client certificate, if it has exactly one owner."""
        certified = self.directory.by_certificate
        owners = [owner for name in names for owner in certified.get(name, ())]
        if (
            len(
                {
                    owner if isinstance(owner, str) else KEY_NAME_PREFIX + owner.name
                    for owner in owners
                }
            )
            != 1
        ):
            return None
        if isinstance(first_owner := owners[0], KnownKey):
            return self._of_key(first_owner, address)
        return self._of_person(first_owner, address)

    def by_chat(self, account: str, address: str = "") -> Caller | None:
        """Return the caller for a chat account, if it belongs to exactly one user."""
        users = self.directory.users_by_chat_account.get(account, ())
        return self._of_person(users[0], address) if len(users) == 1 else None

    def _of_person(self, name: str, address: str) -> Caller | None:
        """Return the caller for a user defined in the cluster, unless the user is locked."""
        directory = self.directory
        if not directory.users[name].enabled:
            return None
        return Caller(name, directory.access(name), address, directory.granters)

    def _of_key(self, known_key: KnownKey, address: str) -> Caller | None:
        """Return the caller for an API key of the cluster, unless it is disabled or expired."""
        directory = self.directory
        if not known_key.spec.enabled:
            return None
        now = self._clock.now_us()
        if any(is_past(end, now) for end in (known_key.until, known_key.spec.expires_at)):
            return None
        self.last_use.note(key_of("key", "", known_key.name), now)
        access = directory.access_of_key(known_key.spec)
        return Caller(f"{KEY_NAME_PREFIX}{known_key.name}", access, address, directory.granters)

    def _by_session(self, text: str, address: str) -> Caller | None:
        """Return the caller for a session token, or None if the session has ended.

        A session ends when it expires, when the password changes, or when the user is locked.
        """
        session = self.sessions.read(text)
        if session is None:
            return None
        ended = map(self._view.ended_until, (session.name, all_sessions_key(session.user)))
        if max(ended) >= session.ends_us:
            return None
        directory = self.directory
        user = directory.users.get(session.user)
        if user is not None and not user.enabled:
            return None
        # A session without a password proof came from the identity provider, and must not use the
        # name of a local account.
        is_local = session.user.casefold() in directory.local_names
        if session.proof != password_proof(self.password_of(session.user)) or (
            is_local and not session.proof
        ):
            return None
        access = directory.access(session.user, session.groups, is_local=bool(session.proof))
        return Caller(session.user, access, address, directory.granters)

    async def record_groups(self, text: str) -> None:
        """Store the user's identity provider groups, if the credential is an SSO session."""
        session = self.sessions.read(text) if self.oidc.login else None
        if session is not None and not session.proof:
            await self.bindings.record_session(session)

    async def by_token(self, text: str, address: str = "") -> Caller:
        """Return the caller for a JWT from an external issuer.

        Raises:
            Untrusted: the token is invalid, or its account is refused.
        """
        account = await self.bindings.admit(await self.oidc.tokens.read(text))
        if account.refusal:
            raise Untrusted(f"the token's account is refused: {LOGIN_FAILURES[account.refusal]}")
        directory = self.directory
        access = directory.access(account.name, account.groups, is_local=False, alias=account.alias)
        return Caller(account.name, access, address, directory.granters, account.former_name)

    def refusal_of(self, name: str) -> str:
        """Return the `LOGIN_FAILURES` code if a single sign-on user name is refused, else "".

        The names of local accounts, configured API keys and nodes are reserved, ignoring case, so
        that nobody else's actions can be mistaken for theirs.
        """
        user = self.directory.users.get(name)
        if user is not None and not user.enabled:
            return "locked"
        reserved = {ANONYMOUS, *(key for key, _ in self._keys)}
        reserved |= {node.node for node in self._view.nodes()}
        taken_names = self.directory.local_names | {other.casefold() for other in reserved}
        return "taken" if name.casefold() in taken_names else ""

    def password_of(self, user: str) -> str:
        """Return a user's encrypted password hash, or "" if the user has no password."""
        stored = self._view.resource(key_of("user", "", user))
        return str(stored.own.get(PASSWORD, "")) if stored else ""

    def last_use_of(self, key: str) -> Instant | None:
        """Return when an API key was last used, given the key of its resource.

        Use on this node counts immediately. Use on other nodes appears after some minutes.
        """
        return max(self.last_use.used_at(key), self._view.last_use(key) or 0) or None
