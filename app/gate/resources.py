"""Resources: documents of any kind, with their secrets sealed before they are agreed on."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import replace
from secrets import token_urlsafe
from typing import Any

from msgspec import structs

from app.gate.policies import Policies
from app.gate.proposer import Proposer
from app.gate.refused import Refused
from app.keyring import Keyring
from engine.core.errors import InvalidDocument, Problem
from engine.dispatch.secrets import Secret
from engine.guard.caller import access_of
from engine.model.connection import Connection
from engine.model.kinds import Kind, Written
from engine.model.kinds.bin import KEY
from engine.model.kinds.exception import approved
from engine.model.kinds.vault import vault_of
from engine.model.redaction import HIDDEN
from engine.model.resource import BIN, CONNECTION, SECRET, VAULT, Resource, as_written, key_of
from engine.model.vault import Vault
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.rules.audit import HOLD
from engine.state.view import View

Confirm = Callable[[Sequence[Written]], Awaitable[None]]
"""Lets documents pass that need more than the log, such as the module of a plugin."""
CheckHolds = Callable[[Sequence[Written], Collection[str]], Mapping[int, Problem]]
"""Finds the legal holds that match nothing; see `LegalHolds.problems`."""


async def all_is_well(_: Sequence[Written]) -> None:
    """Nothing needs more than the log."""


class Resources:
    """What people write of secrets and other resources."""

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        keyring: Keyring,
        policies: Policies,
        confirm: Confirm,
        check_holds: CheckHolds,
    ):
        self._proposer = proposer
        self._view = view
        self._keyring = keyring
        self._policies = policies
        self._confirm = confirm
        self._check_holds = check_holds

    async def save(
        self,
        kind: Kind,
        document: Mapping[str, Any],
        *,
        if_version: int | None,
        actor: str,
        request_id: str,
        own: Mapping[str, Any] | None = None,
        comment: str = "",
    ) -> Resource:
        """Keep a document, and what no document says; `if_version` as in `SaveQuery`.

        Raises:
            InvalidDocument: every fault of it.
            Refused: another version than the wanted one is there, or a policy denies it.
            NotReady: too few nodes could be given the key of the secrets.
        """
        written = kind.read(document)
        self._permit([written], actor)
        self._judge([written], request_id, is_one=True)
        if unmatched := await self._unmatched_holds([written]):
            raise InvalidDocument(unmatched.values())
        await self._confirm([written])
        if written.secrets:
            await self._keyring.ready()
        stored = self._view.resource(key_of(kind.name, written.namespace, written.name))
        draft = self._draft(written, stored, if_version)
        if own is not None:
            draft = structs.replace(draft, own=dict(own))
        return await self._saved(draft, actor, request_id, comment)

    async def keep(
        self,
        resource: Resource,
        own: Mapping[str, Any],
        *,
        actor: str,
        request_id: str,
        comment: str,
    ) -> Resource:
        """Keep with a resource what no document says, unless it was edited since it was read.

        Raises:
            Refused: it was, or whoever acts may not.
        """
        draft = Draft(
            kind=resource.kind,
            namespace=resource.namespace,
            name=resource.name,
            body=resource.body,
            sealed=resource.sealed,
            refs=resource.refs,
            if_version=resource.version,
            own=dict(own),
        )
        return await self._saved(draft, actor, request_id, comment)

    async def _saved(self, draft: Draft, actor: str, request_id: str, comment: str) -> Resource:
        command = ApplyResources(save=(draft,), comment=comment)
        await self._proposer.propose(command, actor, request_id)
        saved = self._view.resource(draft.key)
        if saved is None:
            raise Refused("CONFLICT", f"the {draft.kind} {draft.name} was deleted meanwhile")
        return saved

    async def apply(
        self,
        documents: Sequence[tuple[Kind, Mapping[str, Any]]],
        *,
        actor: str,
        request_id: str,
        dry_run: bool = False,
        jobs: Collection[str] = (),
    ) -> list[str]:
        """Save documents of any kinds, all or none: each `created`, `updated` or `unchanged`.

        `jobs` has `namespace/name` of the jobs that the caller saves next; a hold may name them.

        Raises:
            InvalidDocument: every fault of every document, as `[3].channels`.
            Refused: too many are there, or a policy denies one.
            NotReady: too few nodes could be given the key of the secrets.
        """
        written, problems = [], []
        for place, (kind, document) in enumerate(documents):
            try:
                written.append(kind.read(document))
            except InvalidDocument as error:
                problems += [replace(one, field=f"[{place}].{one.field}") for one in error.problems]
        if problems:
            raise InvalidDocument(problems)
        # Before anything is looked up or compared: the answer would tell what is there.
        self._permit(written, actor)
        keys = {key_of(one.kind, one.namespace, one.name) for one in written}
        for place, one in enumerate(written):
            for ref in one.refs:
                if ref not in keys and self._view.resource(ref) is None:
                    problem = Problem(f"[{place}]", f"names {ref}, which is not there", "add it")
                    problems.append(problem)
        for place, problem in (await self._unmatched_holds(written, jobs)).items():
            problems.append(replace(problem, field=f"[{place}].{problem.field}"))
        if problems:
            raise InvalidDocument(problems)
        self._judge(written, request_id)
        await self._confirm(written)
        if any(one.secrets for one in written) and not dry_run:
            await self._keyring.ready()
        stored = [self._view.resource(key_of(one.kind, one.namespace, one.name)) for one in written]
        results = [
            "created" if known is None else self._differs(one, known)
            for one, known in zip(written, stored, strict=True)
        ]
        if not dry_run and {*results} - {"unchanged"}:
            drafts = tuple(map(self._draft, written, stored))
            await self._proposer.propose(ApplyResources(save=drafts), actor, request_id)
        return results

    async def _unmatched_holds(
        self, written: Sequence[Written], jobs: Collection[str] = ()
    ) -> Mapping[int, Problem]:
        if all(document.kind != HOLD for document in written):
            return {}
        return await asyncio.to_thread(self._check_holds, written, jobs)

    def _permit(self, written: Sequence[Written], actor: str) -> None:
        """Let pass what whoever acts may write."""
        asked = (
            Draft(
                kind=one.kind,
                namespace=one.namespace,
                name=one.name,
                body=one.body,
                refs=one.refs,
            )
            for one in written
        )
        self._proposer.check(ApplyResources(save=tuple(asked)), actor)

    def _judge(self, written: Sequence[Written], request_id: str, *, is_one: bool = False) -> None:
        """Let pass what policies do not deny."""
        if self._proposer.accepted(request_id) is None:
            self._policies.check_documents(written, is_one=is_one)

    def _differs(self, written: Written, stored: Resource) -> str:
        draft = self._draft(written, stored)
        is_equal = (draft.body, draft.sealed) == (stored.body, stored.sealed)
        return "unchanged" if is_equal else "updated"

    def _draft(
        self, written: Written, stored: Resource | None, if_version: int | None = None
    ) -> Draft:
        is_exception = written.kind == "exception"
        return Draft(
            kind=written.kind,
            namespace=written.namespace,
            name=written.name,
            body=approved(written.body, stored) if is_exception else written.body,
            sealed=self._sealed(written, stored),
            refs=written.refs,
            if_version=if_version,
            own={KEY: new_key()} if written.kind == BIN and stored is None else None,
        )

    async def roll_back(
        self,
        kind: Kind,
        key: str,
        versions: Sequence[Mapping[str, Any]],
        number: int,
        *,
        actor: str,
        request_id: str,
    ) -> tuple[Resource, list[str]]:
        """Make an earlier one of the recorded versions the newest; also of a deleted resource.

        Returns:
            The resource, and its secrets that were others then: these stay as they are now.

        Raises:
            Refused: nothing but a secret differs, or one is no longer stored.
        """
        stored = self._view.resource(key)
        config = next(one["config"] for one in versions if one["version"] == number)
        since = {name for one in versions if one["version"] > number for name in one["fields"]}
        kept = sorted(since & (stored.sealed.keys() if stored else set()))
        is_equal = stored is not None and as_written(stored) == config
        if kept and is_equal and self._proposer.accepted(request_id) is None:
            message = (
                f"version {number} differs from the present one in {', '.join(kept)} only, and "
                "earlier secrets are not kept"
            )
            problem = Problem("version", message, "write the secret anew")
            raise Refused("CONFLICT", message, (problem,))
        try:
            saved = await self.save(
                kind,
                config,
                if_version=stored.version if stored else 0,
                actor=actor,
                request_id=request_id,
                comment=f"rollback to version {number}",
            )
        except InvalidDocument as error:
            message = f"version {number} cannot be restored: {error.problems[0]}"
            raise Refused("CONFLICT", message, tuple(error.problems)) from error
        return saved, kept

    async def delete(
        self, resource: Resource, *, actor: str, request_id: str, comment: str = ""
    ) -> None:
        """Forget a resource that nobody names; with a person, the keys that are theirs.

        Raises:
            Refused: it is gone, or something names it.
        """
        keys = self._view.resources("key") if resource.kind == "user" else ()
        theirs = (one.key for one in keys if one.body.get("owner") == resource.name)
        command = ApplyResources(delete=(resource.key, *theirs), comment=comment)
        try:
            await self._proposer.propose(command, actor, request_id)
        except Refused as refusal:
            if refusal.code != "CONFLICT" or access_of(actor).where("job:read").is_everywhere:
                raise
            # Who names it may be in a namespace that whoever acts does not see.
            reason = "is named elsewhere, and stays while it is"
            problem = Problem("name", reason, "used_by says where, as far as you may see it")
            raise Refused("CONFLICT", f"{resource.name} {reason}", (problem,)) from None

    def _sealed(self, written: Written, stored: Resource | None) -> dict[str, str]:
        """Its secrets as they are kept; what is hidden, or the same, stays as it is."""
        key = key_of(written.kind, written.namespace, written.name)
        sealed = {}
        for field, value in written.secrets.items():
            known = stored.sealed.get(field) if stored else None
            if value == HIDDEN and known is None:
                reason = "is hidden, and nothing is stored for it"
                raise InvalidDocument([Problem(field, reason, "write the secret itself")])
            label = f"{key}.{field}"
            is_kept = known is not None and (
                value == HIDDEN
                or (not self._keyring.lacks([known]) and self._keyring.open(known, label) == value)
            )
            sealed[field] = known if is_kept and known else self._keyring.seal(value, label)
        return sealed


def new_key() -> str:
    """The part of a bin's address that nobody guesses."""
    return token_urlsafe(16)


def open_secret(view: View, keyring: Keyring, name: str) -> Secret:
    """A secret by `namespace/name`, to be sent.

    Raises:
        ChronosError: there is none, or its key is not on this node.
    """
    resource = view.resource(f"{SECRET}/{name}")
    if resource is None:
        raise Refused("NOT_FOUND", f"there is no secret {name}")
    value = keyring.open(resource.sealed["value"], f"{resource.key}.value")
    return Secret(value, tuple(resource.body.get("hosts", ())))


def open_connection(view: View, keyring: Keyring, name: str) -> Connection:
    """A connection by `namespace/name`, to be used.

    Raises:
        ChronosError: there is none, or the key of its secrets is not on this node.
    """
    resource = view.resource(f"{CONNECTION}/{name}")
    if resource is None:
        raise Refused("NOT_FOUND", f"there is no connection {name}")
    opened: dict[str, Any] = {
        field: keyring.open(text, f"{resource.key}.{field}")
        for field, text in resource.sealed.items()
    }
    return sealed_connection(resource)._replace(**opened)


def sealed_connection(resource: Resource) -> Connection:
    """What everybody may know of a connection: all but its secrets."""
    known = Connection._fields
    return Connection(**{name: text for name, text in resource.body.items() if name in known})


def open_vault(view: View, keyring: Keyring, name: str) -> Vault:
    """A vault by its name, to be asked.

    Raises:
        ChronosError: there is none, or the key of its password is not on this node.
    """
    resource = view.resource(key_of(VAULT, "", name))
    if resource is None:
        raise Refused("NOT_FOUND", f"there is no vault {name}")
    sealed = resource.sealed.get("password")
    password = keyring.open(sealed, f"{resource.key}.password") if sealed else ""
    return vault_of(name, resource.body, password)
