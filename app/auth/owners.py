"""Looks up the current permissions of job and resource owners by name."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from app.auth.callers import Callers
from app.auth.keys import is_past
from app.config.auth import AuthSettings
from engine.core.clock import Clock
from engine.guard.access import FULL_ACCESS, Access
from engine.guard.caller import ANONYMOUS, KEY_NAME_PREFIX
from engine.guard.delegation import describe_need
from engine.guard.need import Need
from engine.guard.repository import repository_caller
from engine.model.kinds.key import KeySpec
from engine.model.kinds.repository import RepositorySpec
from engine.model.ownership import REPOSITORY_PREFIX
from engine.model.resource import REPOSITORY, key_of
from engine.state.view import View

_TRUSTED_PREFIXES: Final = ("region:", "baseline:")
"""Prefixes of the actor names that the cluster uses for its own writes."""
_NO_ACCESS: Final = Access()


class Owners:
    """Looks up what the owners of jobs and resources may do.

    Args:
        settings: holds the API keys from the configuration file, which have full access.
        callers: holds the directory of users, teams and roles.
        view: the whole cluster state, not a view scoped to one caller.
        clock: used to check whether a key has expired.
    """

    def __init__(self, settings: AuthSettings, callers: Callers, view: View, clock: Clock):
        self.is_enforced = settings.type != "none"
        self._trusted = {ANONYMOUS, *(key.name for key in settings.keys)}
        self._callers = callers
        self._view = view
        self._clock = clock

    def missing(self, owner: str, key: str, *, is_deleted: bool = False) -> str:
        """Return a permission that a job or resource needs but `owner` lacks, or "".

        A deleted owner has no permissions, even if another now has the name.
        """
        access = _NO_ACCESS if is_deleted and self.is_enforced else self._access(owner)
        if access is FULL_ACCESS:
            return ""
        needs = self._view.delegations(key)
        return next((describe_need(need) for need in needs if not access.permits(need)), "")

    def permits(self, name: str, needs: Iterable[Need]) -> bool:
        """Return whether a user, API key or Git repository has all of these permissions now."""
        return all(map(self._access(name).permits, needs))

    def exists(self, owner: str) -> bool:
        """Return whether a name belongs to a user, or to an active API key or Git repository."""
        return self._access(owner) is not _NO_ACCESS

    def _access(self, owner: str) -> Access:
        if not self.is_enforced or owner in self._trusted or owner.startswith(_TRUSTED_PREFIXES):
            return FULL_ACCESS
        if owner.startswith(KEY_NAME_PREFIX):
            return self._key_access(owner.removeprefix(KEY_NAME_PREFIX))
        if owner.startswith(REPOSITORY_PREFIX):
            return self._repository_access(owner.removeprefix(REPOSITORY_PREFIX))
        return self._user_access(owner)

    def _user_access(self, name: str) -> Access:
        """Return a user's permissions. A deleted user has none, even if a team lists the name."""
        directory = self._callers.directory
        exists = (
            name in directory.users
            or self._view.identity(name) is not None
            or any(key.spec.owner == name for key in directory.keys.values())
        )
        return directory.current_access(name) if exists else _NO_ACCESS

    def _key_access(self, name: str) -> Access:
        key = self._view.resource(key_of("key", "", name))
        if key is None:
            return _NO_ACCESS
        spec = KeySpec.model_validate(key.body)
        if not spec.enabled or is_past(spec.expires_at, self._clock.now_us()):
            return _NO_ACCESS
        return self._callers.directory.access_of_key(spec)

    def _repository_access(self, name: str) -> Access:
        repository = self._view.resource(key_of(REPOSITORY, "", name))
        if repository is None or self._view.suspension(repository.key):
            return _NO_ACCESS
        return repository_caller(
            name, RepositorySpec.model_construct(None, **repository.body)
        ).access
