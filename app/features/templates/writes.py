"""Publishes custom job templates to a namespace, and withdraws them."""

from __future__ import annotations

import re
from typing import Final

from msgspec import UNSET

from app.writes.gate import Gate
from engine.core.errors import InvalidDocument, Problem
from engine.model.templates.template import Template, template_id
from engine.state.messages.templates import PublishTemplate, WithdrawTemplate

_NAMESPACE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}")


class TemplateWrites:
    """Write operations on a namespace's custom job templates."""

    def __init__(self, gate: Gate):
        self._proposer = gate.proposer

    async def publish(
        self,
        template: Template,
        text: str,
        *,
        namespace: str,
        actor: str,
        request_id: str,
        is_demo: bool = False,
    ) -> None:
        """Publish a validated template in a namespace. `text` is the YAML that was validated.

        Raises:
            InvalidDocument: the namespace name is invalid.
            Refused: this or a later version is already published.
        """
        if not _NAMESPACE.fullmatch(namespace):
            hint = "letters, digits, . _ -"
            raise InvalidDocument(
                [Problem("namespace", f"{namespace!r} is not a valid name", hint)]
            )
        identity = template_id(namespace, template.category, template.name)
        command = PublishTemplate(
            id=identity, version=template.version, text=text, is_demo=is_demo or UNSET
        )
        await self._proposer.propose(command, actor, request_id)

    async def withdraw(
        self, ref: str, *, namespace: str, version: str = "", actor: str, request_id: str
    ) -> None:
        """Withdraw a custom template, or one version of it. Jobs created from it are kept.

        Raises:
            Refused: the namespace has no such template.
        """
        command = WithdrawTemplate(id=f"{namespace}/{ref}", version=version)
        await self._proposer.propose(command, actor, request_id)
