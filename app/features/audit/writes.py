"""Erases people from the audit log, and resolves audit log alarms."""

from __future__ import annotations

from app.writes.gate import Gate
from engine.state.messages.audit import ErasePerson, RedactedCopy, ResolveAuditAlarm


class AuditWrites:
    """Write operations on the audit log."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def erase(
        self,
        name: str,
        people: tuple[str, ...] = (),
        records: tuple[str, ...] = (),
        copies: tuple[RedactedCopy, ...] = (),
        *,
        previous: str = "",
        actor: str,
        request_id: str,
    ) -> str:
        """Erase a person's name and addresses, and return their pseudonym; see `ErasePerson`.

        Raises:
            Refused: something still grants the person access, or a legal hold names them.
        """
        command = ErasePerson(
            name=name, people=people, records=records, copies=copies, previous=previous
        )
        if not self._proposer.is_supported(command):
            command = ErasePerson(name=name)
        person: str = await self._proposer.propose(command, actor, request_id)
        return person

    async def resolve(
        self,
        reason: str,
        accepted: tuple[tuple[str, str, str], ...],
        *,
        restart_signing: bool,
        actor: str,
        request_id: str,
    ) -> None:
        """Close all audit log alarms; see `ResolveAuditAlarm`.

        Raises:
            Refused: there are no alarms, or some nodes are not upgraded yet.
        """
        command = ResolveAuditAlarm(
            reason=reason, restart_signing=restart_signing, accepted=accepted
        )
        await self._proposer.propose(command, actor, request_id)
