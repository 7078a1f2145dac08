"""Cache entry for one vault path, which is fresh, stale but usable, or expired.

All times are monotonic microseconds.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from engine.core import limits
from engine.core.clock import SECOND_US
from engine.dispatch.vaults.calls import SecretUnavailable, VaultUnreachable
from engine.dispatch.vaults.provider import NOT_TEXT, FetchedSecret
from engine.model.credentials.references import VaultReference
from engine.model.credentials.vault import Vault

RETRY_DELAY_US: Final = 5 * SECOND_US
"""Delay after a failed vault request before the vault is queried again."""
OUTAGE_WINDOW_US: Final = 60 * SECOND_US
"""Time after a failed vault request during which a stale value is used without waiting."""
REFRESH_FRACTION: Final = 0.8
"""Fraction of a secret's fresh time after which it is refreshed while still being used."""
LEASE_FRACTION: Final = 0.8
"""Fraction of a lease during which its secret is sent. Requests need it for a while longer."""
OVERLAP_US: Final = 3600 * SECOND_US
"""Time after a secret changes during which its previous value may still be tried."""


class CachedSecret:
    """Cached value of one vault path. It is not thread-safe, so callers must hold a lock.

    Attributes:
        vault: the vault's definition when the secret was last needed.
        fetched: the value that is currently sent.
        is_fetching: whether a request to the vault is in progress.
        needs_recheck: whether a target rejected the value, so it is withheld until it is fetched
            again.
        waiting: callbacks to notify when the request to the vault finishes.
    """

    def __init__(self, vault: Vault):
        self.vault = vault
        self.fetched: FetchedSecret | None = None
        self.is_fetching = False
        self.needs_recheck = False
        self.waiting: list[Callable[[str], None]] = []
        self._since_us = 0
        self._previous: FetchedSecret | None = None
        self._changed_us = 0
        self._error: SecretUnavailable | None = None
        self._failed_us = 0

    def needs_fetch(self, now_us: int) -> bool:
        """Return whether the secret should be fetched from the vault now."""
        if self.is_fetching or (self._error and now_us - self._failed_us < RETRY_DELAY_US):
            return False
        return self.needs_recheck or not self._is_within(
            now_us, int(self._fresh_for_us() * REFRESH_FRACTION)
        )

    def usable(self, now_us: int) -> FetchedSecret | None:
        """Return the secret if it can be sent now, or None if the caller must wait for a fetch.

        Raises:
            SecretUnavailable: a recent request to the vault failed, and there is no usable value.
        """
        if not self.needs_recheck and self._is_within(now_us, self._fresh_for_us()):
            return self.fetched
        if self._error is not None:
            if self._is_usable_stale(now_us) and now_us - self._failed_us < OUTAGE_WINDOW_US:
                return self.fetched
            if not self.is_fetching:
                raise self._error
        return None

    def verdict(self, now_us: int) -> str:
        """Return why no secret is available after a fetch from the vault, or "" if one is."""
        return "" if self._error is None or self._is_usable_stale(now_us) else str(self._error)

    def record_fetch(
        self, found: FetchedSecret | None, fault: SecretUnavailable | None, now_us: int
    ) -> None:
        """Record the result of a request to the vault."""
        self.is_fetching = False
        self._error, self._failed_us = fault, now_us
        if found is not None:
            if self.fetched is not None and found.text != self.fetched.text:
                self._previous, self._changed_us = self.fetched, now_us
            self.fetched, self._since_us, self.needs_recheck = found, now_us, False
        elif not isinstance(fault, VaultUnreachable):
            self.fetched = self._previous = None

    def report_rejection(self, reference: VaultReference, value: str, now_us: int) -> bool:
        """Record that a target rejected a value, and return whether a retry may get another.

        An older value is fetched again. A value that was just fetched may be too new for the
        target, so the previous value replaces it until the next fetch.
        """
        if self.fetched is None:
            return False
        if (
            self.fetched.fields.get(reference.field, self.fetched.text) != value
            or self.needs_recheck
        ):
            return True  # a newer value has arrived or is being fetched
        if now_us - self._since_us > RETRY_DELAY_US:
            self.needs_recheck = True
            return True
        if self._previous is None or now_us - self._changed_us > OVERLAP_US:
            return False
        self.fetched, self._previous = self._previous, self.fetched
        return True

    def is_over(self, now_us: int) -> bool:
        """Return whether the cached secret can no longer be used and may be evicted."""
        return not self.is_fetching and not self._is_usable_stale(now_us)

    def _fresh_for_us(self) -> int:
        """Return how long the cached secret counts as fresh, in microseconds."""
        if self.fetched is None:
            return 0
        return int(min(self.vault.refresh_us, self.fetched.lasts_s * LEASE_FRACTION * SECOND_US))

    def _is_usable_stale(self, now_us: int) -> bool:
        """Return whether the cached secret may still be sent while the vault is unreachable."""
        return self._is_within(now_us, self._fresh_for_us() + self.vault.keep_us)

    def _is_within(self, now_us: int, time_us: int) -> bool:
        return self.fetched is not None and now_us - self._since_us < time_us


def secret_field_value(secret: FetchedSecret, reference: VaultReference) -> str:
    """Return the field of a fetched secret that a job refers to, or its whole text.

    Raises:
        SecretUnavailable: the field does not exist, or its value cannot be sent.
    """
    value = secret.fields.get(reference.field) if reference.field else secret.text
    if value is None:
        raise SecretUnavailable(
            f"the vault {reference.vault}: {reference.path} has no field {reference.field}"
        )
    try:
        size = len(value.encode())
    except UnicodeEncodeError:
        reason = f"{reference.path}#{reference.field} {NOT_TEXT}"
        raise SecretUnavailable(f"the vault {reference.vault}: {reason}") from None
    if not value or "\x00" in value or size > limits.VAULT_VALUE.maximum:
        reason = f"is empty, is longer than {limits.VAULT_VALUE.amount}, or has a NUL character"
        raise SecretUnavailable(
            f"the vault {reference.vault}: {reference.path}#{reference.field} {reason}"
        )
    return value
