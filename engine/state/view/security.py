"""Queries on credentials, identities, the audit log, erased names and redactions."""

from __future__ import annotations

from collections.abc import Collection, Mapping

from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.kinds.user import Identity
from engine.model.runs.redaction import ErasureScope, Redaction, Replacer
from engine.proof.head import AuditHead
from engine.state.messages.audit import AuditCheck
from engine.state.quoted_output import Quotations, find_quotations
from engine.state.view.position import BaseView


class SecurityView(BaseView):
    def last_use(self, key: str) -> Instant | None:
        """Return when an API key was last used, by resource key. It lags by a few minutes."""
        return self._state.last_uses.get(key)

    def ended_until(self, session: str) -> Instant:
        """Return when the sessions revoked under this id would have expired, or 0 if none were."""
        return self._state.ended_sessions.get(session, 0)

    def identity(self, name: str) -> Identity | None:
        """Return the single sign-on binding and last known groups of a user or service client."""
        return self._state.identities.get(name)

    def identities(self) -> dict[str, Identity]:
        """Return all single sign-on identities by name, oldest first."""
        return self._state.identities.copy()

    @property
    def audit_head(self) -> AuditHead | None:
        """The latest signed head of the audit log."""
        return self._state.audit_head

    @property
    def audit_signed(self) -> int:
        """The index of the log entry that last signed the audit log, or 0 if none has."""
        return self._state.audit_signed

    def audit_checks(self) -> dict[str, AuditCheck]:
        """Return each node's latest check of the audit log, including former members."""
        with self._lock:
            return dict(self._state.audit_checks)

    def erased_names(self) -> dict[str, str]:
        """Return the recently erased names, by the pseudonym that replaced each."""
        with self._lock:
            return {person: erasure.name for person, erasure in self._state.erased.items()}

    def names_erased_from_all_logs(self) -> dict[str, str]:
        """Return those of `erased_names` that have no scope, as below log format level 7."""
        names = self.erased_names().items()
        return {person: name for person, name in names if self.erasure_scope(name) is None}

    def erasure_scope(self, name: str) -> ErasureScope | None:
        """Return the scope that an earlier erasure of a name stored."""
        return self._state.erasure_scopes.get(name)

    def redactions(self) -> tuple[Redaction, ...]:
        """Return the recent replacements of a text in the output of runs, oldest first."""
        return self._state.redactions

    @property
    def unredacted_until_us(self) -> Instant:
        """The time until which runs may show the passwords of their commands, or 0."""
        return self._state.unredacted_until_us

    def find_quotations(
        self,
        replacer: Replacer,
        runs: Mapping[ExecutionId, tuple[JobId, Instant]],
        incidents: Collection[str],
    ) -> Quotations:
        """Return what a replacement in the output of some runs changes in the state."""
        with self._lock:
            return find_quotations(self._state, replacer, runs, incidents)

    def erased_at(self, person: str) -> Instant:
        """Return when the name behind a pseudonym was erased, or 0 if long ago or never."""
        erased = self._state.erased.get(person)
        return erased.at if erased else 0
