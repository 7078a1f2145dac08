"""Proposes changes made in the cluster back to Git, as one pull request with their authors."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any, Final

from app.features.gitops.comment import code_span
from app.features.gitops.digests import location_of, names_folder
from app.features.gitops.documents import flatten
from app.features.gitops.drift import Drift
from app.features.gitops.fetcher import Fetcher, ref_of
from app.features.gitops.forges import Forge
from app.features.gitops.git import open_repository
from app.features.gitops.messages import Checkout
from app.features.gitops.plan import drifted, is_switched, live_resource, version_of
from app.features.gitops.rewriting import TemplateForm, rewrite_document
from app.formats.document import parse
from app.formats.pipeline_source import PIPELINE_SUFFIX
from app.formats.text import decode
from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.job import Job
from engine.model.kinds.repository import RepositorySpec
from engine.model.repository_sync import SyncedResource
from engine.model.resource import Resource
from engine.state.view import View

TITLE: Final = "Update Git with changes made in the cluster"
PULL_REQUEST_INTRO: Final = (
    "Merge this to make Git match the cluster. Close it to leave both as they are.\nAll "
    "fields that are not listed already match Git."
)
SHOWN_MAX: Final = 100
VALUE_MAX: Final = 200
Live = Job | Resource | None


class DriftProposer:
    """Opens and updates the pull request that writes a repository's drift back to Git.

    Args:
        view: the current state.
        drift: reports who changed which field.
        defaults: the values for fields that a job's document omits.
        fetcher: provides access to the repositories.
    """

    def __init__(
        self,
        view: View,
        drift: Drift,
        defaults: Defaults,
        fetcher: Fetcher,
        template_form: TemplateForm = lambda _: None,
    ):
        self._view = view
        self._drift = drift
        self._defaults = defaults
        self._template_form = template_form
        self._fetcher = fetcher
        self._proposed_markers: dict[str, str] = {}
        self._done: dict[str, str] = {}
        """The drift marker that was last tried, and that was last proposed, by repository."""

    def forget(self) -> None:
        """Drop all cached state, because another node is now the leader."""
        self._proposed_markers.clear()
        self._done.clear()

    async def is_due(self, repository: Resource) -> bool:
        """Return whether a repository's drift has changed since a pull request was last tried."""
        if repository.body.get("drift") != "offer" or not self._is_synced(repository):
            return False
        return (await asyncio.to_thread(self._drift_marker, repository))[
            0
        ] != self._proposed_markers.get(repository.name)

    def _is_synced(self, repository: Resource) -> bool:
        """Return whether a repository is fully synced, so any difference comes from the cluster."""
        synced = self._view.sync_state(repository.name)
        is_on = self._view.is_active(repository)
        return bool(is_on and synced.commit == synced.tried and not synced.fault)

    def _drift_marker(self, repository: Resource) -> tuple[str, dict[str, SyncedResource]]:
        """Return a marker of the drift from Git, equal on all nodes, and the drifted resources."""
        records = self._view.sync_state(repository.name).things
        lost = {key: records[key] for key in sorted(drifted(self._view, records))}
        text = "".join(f"{key} {version_of(self._view, key)}\n" for key in lost)
        text += "".join(key for key, record in lost.items() if is_switched(self._view, key, record))
        return f"<!-- chronos:{repository.name}:{sha256(text.encode()).hexdigest()[:16]} -->", lost

    async def propose_drift(self, repository: Resource, spec: RepositorySpec, forge: Forge) -> None:
        """Propose the drift as a pull request, unless the same drift was already proposed.

        A pull request that a user closed is not opened again.

        Raises:
            ChronosError: the repository or its hosting server rejects the request.
        """
        if spec.drift != "offer" or not self._is_synced(repository):
            return
        mark, lost = await asyncio.to_thread(self._drift_marker, repository)
        self._proposed_markers[repository.name] = mark
        if self._done.get(repository.name) == mark:
            return
        branch = f"chronos/{repository.name}-drift"
        pulls = await forge.pulls(spec.branch, branch)
        open_pull = next((pull for pull in pulls if pull.is_open), None)
        if not any(pull.text.startswith(mark) for pull in pulls):
            checkout = await self._fetcher.checkout(spec)
            if await self._fetcher.head(checkout) != self._view.sync_state(repository.name).commit:
                return  # there is a newer commit, which may have changed the files
            lines = await self._push_drift_branch(checkout, lost, ref_of(branch)) if lost else []
            text = "\n".join([mark, *lines])
            if lines and open_pull:
                await forge.update_description(open_pull, text)
            elif lines:
                await forge.propose(branch, spec.branch, TITLE, text)
            elif open_pull:
                await forge.close(open_pull)
        self._done[repository.name] = mark

    async def _push_drift_branch(
        self, checkout: Checkout, lost: Mapping[str, SyncedResource], ref: str
    ) -> list[str]:
        """Push changes made in the cluster to Git, and return pull request description lines.

        The result is empty if none of the values can be written.
        """
        live = {key: live_resource(self._view, key) for key in lost}
        # A file is compared with its job as written. Only `***` is ever written into one.
        opened = {key: self._view.opened(job) for key, job in live.items() if isinstance(job, Job)}
        by_location = {
            location_of(record.digest): opened.get(key, live[key]) for key, record in lost.items()
        }
        refused = await asyncio.to_thread(
            push_cluster_changes,
            self._fetcher.folder,
            checkout,
            by_location,
            self._defaults,
            ref,
            self._template_form,
        )
        if refused is None:
            return []
        return await asyncio.to_thread(lambda: [*self._lines(lost, live, refused)])

    def _lines(
        self,
        lost: Mapping[str, SyncedResource],
        live: Mapping[str, Live],
        refused: Mapping[str, str],
    ) -> Iterator[str]:
        yield f"{PULL_REQUEST_INTRO}\n"
        for key, record in [*lost.items()][:SHOWN_MAX]:
            about = "" if live[key] else ": deleted here"
            yield f"- {code_span(key)}{about}"
            if reason := refused.get(location_of(record.digest)):
                yield f"  - **Not in this change**: {code_span(reason)}"
            edits = self._drift.edits(key, record)
            if names_folder(record.digest) and any(e.field == "code.digest" for e in edits):
                yield "  - **Not in this change**: the new code; commit its files yourself"
            for edit in edits:
                in_cluster = f"{_value(edit.here)} here, set by {code_span(edit.by)}"
                yield f"  - {code_span(edit.field)}: {in_cluster}; {_value(edit.git)} in Git"
        if len(lost) > SHOWN_MAX:
            yield f"- … and {len(lost) - SHOWN_MAX:,} more"


def _value(value: Any) -> str:
    text = "nothing" if value in (None, "", [], {}) else str(value)
    return code_span(text if len(text) <= VALUE_MAX else f"{text[:VALUE_MAX]}…")


def push_cluster_changes(
    folder: Path,
    asked: Checkout,
    wanted: Mapping[str, Live],
    defaults: Defaults,
    ref: str,
    template_form: TemplateForm = lambda _: None,
) -> dict[str, str] | None:
    """Push a branch, based on the synced one, whose documents match the cluster.

    Args:
        folder: where this node stores the fetched data.
        asked: the repository.
        wanted: the live job or resource for each document digest, or None if it was deleted.
        defaults: the values for fields that a job's document omits.
        template_form: writes a job whose document refers to a template.
        ref: the branch to push.

    Returns:
        The reason for each document that cannot be written, by digest. None if no file changed.

    Raises:
        InvalidDocument: the server rejects the push.
    """
    refused, edited = dict[str, str](), dict[str, str | None]()
    blobs = {digest.partition(".")[0] for digest in wanted}
    with open_repository(folder, asked) as git:
        head = git.head()
        git.fetch()
        files = git.files(head, asked.path, with_code=True).files
        affected = {path: blob for path, blob in files.items() if blob in blobs}
        for path, data in git.contents(affected):
            if path.endswith(PIPELINE_SUFFIX):
                own = (digest for digest in wanted if digest.startswith(f"{affected[path]}."))
                refused |= dict.fromkeys(own, f"{path} is a Python file; edit it by hand")
                continue
            text = before = decode(data, path)
            documents = flatten(parse(text, path, allow_ambiguous=True))
            for number, document in enumerate(documents):
                digest = f"{affected[path]}.{number}"
                if digest in wanted:
                    try:
                        live = wanted[digest]
                        text = rewrite_document(text, document, live, defaults, template_form)
                    except InvalidDocument as error:
                        refused[digest] = str(error)
            if text != before:
                edited[path] = text if parse(text, path, allow_ambiguous=True) else None
        if not edited:
            return None
        git.push(git.commit(edited, TITLE, head), ref, force=True)
    return refused
