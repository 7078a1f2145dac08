"""Saves and deletes resources of any kind, encrypting their secrets before they are proposed."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import compress
from secrets import token_urlsafe
from typing import Any

from msgspec import structs

from app.node.keyring import Keyring
from app.writes.allowed_machines import warn_about_excluded_jobs
from app.writes.former_names import former_name_problems
from app.writes.namesakes import FindHistory, FindVersion, restored_resource, saved_at
from app.writes.policies import Policies, add_warning
from app.writes.proposer import Proposer
from app.writes.references import (
    git_referrers,
    is_visible,
    outdated_references,
    role_problems,
    warn_about_approvals,
    warn_about_git,
    warn_about_restored_selectors,
)
from app.writes.refused import Refused, refused
from app.writes.selectors import scoped_rule
from engine.core.errors import InvalidDocument, Problem
from engine.dispatch.secrets.substitution import Secret
from engine.guard.caller import access_of, responsible_user
from engine.guard.need import Need
from engine.model.connection import Connection
from engine.model.credentials.redaction import HIDDEN
from engine.model.credentials.vault import Vault
from engine.model.kinds import KINDS, Kind, ValidatedResource
from engine.model.kinds.bin import KEY
from engine.model.kinds.exception import with_existing_approval
from engine.model.kinds.vault import vault_of
from engine.model.resource import (
    BIN,
    CONNECTION,
    NAMESPACE,
    SECRET,
    VAULT,
    Resource,
    as_written,
    delegated_namespace,
    key_of,
)
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.origin import Region
from engine.state.rules.audit import HOLD
from engine.state.view import View

Confirm = Callable[[Sequence[ValidatedResource]], Awaitable[None]]
"""Function that checks what documents need outside the Raft log, such as a plugin module."""
ConfirmDeletion = Callable[[Resource], Awaitable[None]]
"""Function that refuses a deletion by which data outside the Raft log would be lost."""
CheckHolds = Callable[[Sequence[ValidatedResource], Collection[str]], Mapping[int, Problem]]
"""Function that finds the legal holds that match nothing; see `LegalHolds.problems`."""


async def confirm_nothing(_: object) -> None:
    """Accept every change: the default for the checks that look outside the log."""


class Resources:
    """Write operations on secrets and all other resources."""

    def __init__(
        self,
        proposer: Proposer,
        view: View,
        keyring: Keyring,
        policies: Policies,
        confirm: Confirm,
        confirm_deletion: ConfirmDeletion,
        check_holds: CheckHolds,
        find_history: FindHistory,
        find_version: FindVersion,
    ):
        self._proposer = proposer
        self._view = view
        self._keyring = keyring
        self._policies = policies
        self._confirm = confirm
        self._confirm_deletion = confirm_deletion
        self._check_holds = check_holds
        self._find_history = find_history
        self._find_outdated = partial(outdated_references, view, find_history, find_version)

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
        previous_version: int = 0,
    ) -> Resource:
        """Save a resource document, with optional internal data in `own`.

        `if_version` and `previous_version` are as in `Draft`.

        Raises:
            InvalidDocument: lists every problem in the document.
            Refused: the stored version is not the expected one, or a policy denies the change.
            NotReady: too few nodes have received the encryption key for secrets.
        """
        written = self._read(kind, document, actor)
        self._check_permissions([written], actor)
        self._check_policies([written], request_id, is_one=True)
        if unmatched := await self._unmatched_holds([written]):
            raise InvalidDocument(unmatched.values())
        InvalidDocument.raise_if_any(
            [problem for _, problem in role_problems(self._view, [written])]
        )
        await self._confirm([written])
        warn_about_excluded_jobs(self._view, [written], actor)
        if written.secrets:
            await self._keyring.ready()
        stored = self._view.resource(key_of(kind.name, written.namespace, written.name))
        draft = self._draft(written, stored, if_version)
        if own is not None:
            draft = structs.replace(draft, own=dict(own))
        if previous_version:
            draft = structs.replace(draft, previous_version=previous_version)
        outdated = await self._find_outdated([written])
        return await self._commit_draft(draft, actor, request_id, comment, outdated)

    async def save_internal_data(
        self,
        resource: Resource,
        own: Mapping[str, Any],
        *,
        actor: str,
        request_id: str,
        comment: str,
    ) -> Resource:
        """Save a resource's internal `own` data, unless it was edited since it was read.

        Raises:
            Refused: the resource was edited, or the caller lacks permission.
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
        return await self._commit_draft(draft, actor, request_id, comment)

    async def _commit_draft(
        self,
        draft: Draft,
        actor: str,
        request_id: str,
        comment: str,
        outdated: tuple[tuple[str, str], ...] = (),
    ) -> Resource:
        command = ApplyResources(save=(draft,), comment=comment, outdated=outdated)
        await self._proposer.propose(command, actor, request_id)
        saved = self._view.resource(draft.key)
        if saved is None:
            raise Refused("CONFLICT", f"the {draft.kind} {draft.name} was deleted in the meantime")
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
        """Save resources atomically, and return `created`, `updated` or `unchanged` for each.

        `jobs` lists the `namespace/name` of the jobs that the caller saves next, which a legal hold
        or a selector may refer to.

        Raises:
            InvalidDocument: lists every problem in every document, with fields such as
                `[3].channels`.
            Refused: there are too many resources, or a policy denies one.
            NotReady: too few nodes have received the encryption key for secrets.
        """
        written, problems = [], []
        for index, (kind, document) in enumerate(documents):
            try:
                written.append(self._read(kind, document, actor))
            except InvalidDocument as error:
                problems += [
                    replace(problem, field=f"[{index}].{problem.field}")
                    for problem in error.problems
                ]
        InvalidDocument.raise_if_any(problems)
        # Check permissions before any lookup, because the response would reveal what exists.
        included = [not self._is_read_only_copy(item, actor) for item in written]
        self._check_permissions([*compress(written, included)], actor)
        keys = {key_of(item.kind, item.namespace, item.name) for item in written}
        for index, item in enumerate(written):
            for ref in item.refs:
                if ref not in keys and self._view.resource(ref) is None:
                    problem = Problem(
                        f"[{index}]",
                        f"the document refers to {ref}, which does not exist",
                        "add it",
                    )
                    problems.append(problem)
        unmatched = await self._unmatched_holds(written, jobs)
        former = await self._former_names(written, jobs)
        for index, problem in (*unmatched.items(), *former, *role_problems(self._view, written)):
            problems.append(replace(problem, field=f"[{index}].{problem.field}"))
        InvalidDocument.raise_if_any(problems)
        self._check_policies(written, request_id)
        await self._confirm(written)
        warn_about_excluded_jobs(self._view, compress(written, included), actor)
        if any(item.secrets for item in written) and not dry_run:
            await self._keyring.ready()
        stored = [
            self._view.resource(key_of(item.kind, item.namespace, item.name)) for item in written
        ]
        results = [
            "created" if existing is None else self._change_result(item, existing)
            for item, existing in zip(written, stored, strict=True)
        ]
        if not dry_run and {*results} - {"unchanged"}:
            drafts = tuple(compress(map(self._draft, written, stored, strict=True), included))
            outdated = await self._find_outdated(written)
            command = ApplyResources(save=drafts, outdated=outdated)
            await self._proposer.propose(command, actor, request_id)
        return results

    def _read(self, kind: Kind, document: Mapping[str, Any], actor: str) -> ValidatedResource:
        written = kind.read(document)
        stored = self._view.resource(key_of(kind.name, written.namespace, written.name))
        if kind.name == "schema" and "namespaces" not in document:
            own = access_of(actor).namespaces_with("schema:create").only
            if namespaces := stored.body.get("namespaces") if stored else own and [own]:
                return written._replace(body=written.body | {"namespaces": namespaces})
        if kind.name == "rule":
            # Another region sends a rule as it is stored there.
            is_explicit = "namespaces" in document or isinstance(actor, Region)
            return scoped_rule(written, stored, actor, is_explicit=is_explicit)
        return written._replace(body=kind.with_changed_defaults(written.body, stored))

    def _is_read_only_copy(self, written: ValidatedResource, actor: str) -> bool:
        """Return whether a document repeats a resource that the caller may read but not change.

        Its secrets must be redacted, or the response would confirm a guess.
        """
        kind, access = KINDS[written.kind], access_of(actor)
        stored = self._view.resource(key_of(kind.name, written.namespace, written.name))
        if stored is None:
            return False
        readers = {NAMESPACE: stored.name, "schema": delegated_namespace(stored)}
        read = Need(kind.permission("read"), readers.get(kind.name, stored.namespace))
        return (
            (written.body, written.secrets) == (stored.body, dict.fromkeys(stored.sealed, HIDDEN))
            and access.permits(read)
            and not access.permits(Need(kind.permission("update"), stored.namespace))
        )

    async def _former_names(
        self, written: Sequence[ValidatedResource], jobs: Collection[str]
    ) -> list[tuple[int, Problem]]:
        stored = (
            self._view.resource(key_of(item.kind, item.namespace, item.name)) for item in written
        )
        if all(
            old is None or old.body == new.body for old, new in zip(stored, written, strict=True)
        ):
            return []
        return await asyncio.to_thread(
            former_name_problems, self._view, self._find_history, written, jobs
        )

    async def _unmatched_holds(
        self, written: Sequence[ValidatedResource], jobs: Collection[str] = ()
    ) -> Mapping[int, Problem]:
        if all(document.kind != HOLD for document in written):
            return {}
        return await asyncio.to_thread(self._check_holds, written, jobs)

    def _check_permissions(self, written: Sequence[ValidatedResource], actor: str) -> None:
        """Check that the caller has permission to write the given resources."""
        drafts = (
            Draft(
                kind=item.kind,
                namespace=item.namespace,
                name=item.name,
                body=item.body,
                refs=item.refs,
            )
            for item in written
        )
        self._proposer.check(ApplyResources(save=tuple(drafts)), actor)

    def _check_policies(
        self, written: Sequence[ValidatedResource], request_id: str, *, is_one: bool = False
    ) -> None:
        """Check the given resources against the policies, unless the request is a repeat."""
        if self._proposer.earlier_result(request_id) is None:
            self._policies.check_documents(written, is_one=is_one)

    def _change_result(self, written: ValidatedResource, stored: Resource) -> str:
        draft = self._draft(written, stored)
        is_equal = (draft.body, draft.sealed) == (stored.body, stored.sealed)
        return "unchanged" if is_equal else "updated"

    def _draft(
        self, written: ValidatedResource, stored: Resource | None, if_version: int | None = None
    ) -> Draft:
        is_exception = written.kind == "exception"
        return Draft(
            kind=written.kind,
            namespace=written.namespace,
            name=written.name,
            body=with_existing_approval(written.body, stored) if is_exception else written.body,
            sealed=self._seal_secrets(written, stored),
            refs=written.refs,
            if_version=if_version,
            own={KEY: new_bin_key()} if written.kind == BIN and stored is None else None,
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
        """Roll a resource back to an earlier recorded version, even if it has been deleted.

        Returns:
            The resource, and the secret fields that have changed since that version. These keep
            their current values.

        Raises:
            Refused: the version differs only in a secret, or needs a secret that is no longer
                stored.
        """
        stored = self._view.resource(key)
        earlier = [version for version in versions if version["version"] <= number]
        config = await asyncio.to_thread(restored_resource, self._find_history, key, earlier)
        since = {
            name
            for version in versions
            if version["version"] > number
            for name in version["fields"]
        }
        changed_secrets = sorted(since & (stored.sealed.keys() if stored else set()))
        is_equal = stored is not None and as_written(stored) == config
        if changed_secrets and is_equal and self._proposer.earlier_result(request_id) is None:
            message = (
                f"version {number} differs from the current one only in "
                f"{', '.join(changed_secrets)}, and earlier secrets are not stored"
            )
            problem = Problem("version", message, "enter the secret again")
            raise Refused("CONFLICT", message, (problem,))
        implied = {"namespaces": None} if kind.name == "rule" else kind.spec.former_defaults
        try:
            saved = await self.save(
                kind,
                {**implied, **config},
                if_version=stored.version if stored else 0,
                actor=actor,
                request_id=request_id,
                comment=f"rollback to version {number}",  # `resource_versions.sql` looks for it
                previous_version=versions[0]["version"] if stored is None else 0,
            )
        except InvalidDocument as error:
            message = f"version {number} cannot be restored: {error.problems[0]}"
            raise Refused("CONFLICT", message, tuple(error.problems)) from error
        await asyncio.to_thread(
            warn_about_restored_selectors, self._view, saved, stored, saved_at(earlier[0]), actor
        )
        return saved, changed_secrets

    async def delete(
        self, resource: Resource, *, actor: str, request_id: str, comment: str = ""
    ) -> None:
        """Delete a resource that nothing refers to. Deleting a user also deletes their API keys.

        Raises:
            Refused: the resource no longer exists, something refers to it, or data would be lost.
        """
        await self._confirm_deletion(resource)
        # The state machine deletes them too, but only once all nodes are upgraded.
        keys = self._view.resources("key") if resource.kind == "user" else ()
        user_keys = (key.key for key in keys if key.body.get("owner") == resource.name)
        for key in keys:
            creator = responsible_user(self._view, key.updated_by)
            if creator == resource.name and not key.body.get("owner"):
                kind, remedy = "key", "delete key"
                if "join_token" in key.own:
                    kind, remedy = f"{key.own['role']} token", "cluster token revoke"
                message = (
                    f"the {kind} {key.name}, which {resource.name} created, stays valid; "
                    f"to revoke it, run: chronosctl {remedy} {key.name}"
                )
                add_warning("key", ("", key.name), "name", message)
        command = ApplyResources(delete=(resource.key, *user_keys), comment=comment)
        managed = git_referrers(self._view, resource)
        await self._proposer.propose(command, actor, request_id)
        warn_about_git(resource, managed, actor)
        await asyncio.to_thread(warn_about_approvals, self._view, resource, actor)

    def check_unused(self, resource: Resource, change: ApplyResources, actor: str) -> None:
        """Refuse a change of several steps that would remove a resource which is in use.

        Only an actor who may make the `change` learns what uses the resource.
        """
        self._proposer.check(change, actor)
        if rejection := self._view.why_in_use(resource, partial(is_visible, actor)):
            raise refused(rejection)

    def _seal_secrets(self, written: ValidatedResource, stored: Resource | None) -> dict[str, str]:
        """Return a resource's encrypted secrets, reusing the stored value where it is unchanged.

        A redacted value also keeps the stored one.
        """
        key = key_of(written.kind, written.namespace, written.name)
        sealed = {}
        for field, value in written.secrets.items():
            existing = stored.sealed.get(field) if stored else None
            if value == HIDDEN and existing is None:
                reason = "is redacted, and nothing is stored for it"
                raise InvalidDocument([Problem(field, reason, "provide the secret's actual value")])
            label = f"{key}.{field}"
            is_kept = existing is not None and (
                value == HIDDEN
                or (
                    not self._keyring.is_missing_key([existing])
                    and self._keyring.open(existing, label) == value
                )
            )
            sealed[field] = existing if is_kept and existing else self._keyring.seal(value, label)
        return sealed


def new_bin_key() -> str:
    """Generate the unguessable part of a request bin's URL."""
    return token_urlsafe(16)


def open_secret(view: View, keyring: Keyring, name: str) -> Secret:
    """Decrypt the secret with the given `namespace/name`, for use in a request.

    Raises:
        ChronosError: the secret does not exist, or this node does not have its encryption key.
    """
    resource = view.resource(f"{SECRET}/{name}")
    if resource is None:
        raise Refused("NOT_FOUND", f"there is no secret {name}")
    value = keyring.open(resource.sealed["value"], f"{resource.key}.value")
    return Secret(value, tuple(resource.body.get("hosts", ())))


def open_connection(view: View, keyring: Keyring, name: str) -> Connection:
    """Return the connection with the given `namespace/name`, with its secrets decrypted.

    Raises:
        ChronosError: the connection does not exist, or this node does not have the encryption key
            for its secrets.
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
    """Return a connection's public settings, without its secrets."""
    fields = Connection._fields
    return Connection(**{name: text for name, text in resource.body.items() if name in fields})


def open_vault(view: View, keyring: Keyring, name: str) -> Vault:
    """Return the vault with the given name, with its password decrypted.

    Raises:
        ChronosError: the vault does not exist, or this node does not have the encryption key for
            its password.
    """
    resource = view.resource(key_of(VAULT, "", name))
    if resource is None:
        raise Refused("NOT_FOUND", f"there is no vault {name}")
    opened = {
        field: keyring.open(text, f"{resource.key}.{field}")
        for field, text in resource.sealed.items()
    }
    password, session_token = opened.get("password", ""), opened.get("session_token", "")
    return vault_of(name, resource.body, password, session_token)
