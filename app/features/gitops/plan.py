"""Plans the sync of a commit by comparing each of its documents with the cluster."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from app.features.gitops.digests import (
    file_of,
    full_digest,
    has_same_text,
    is_same_document,
    is_short,
    names_folder,
)
from app.features.gitops.documents import KUBERNETES, SYMLINK, TEMPLATE
from app.features.gitops.messages import CodeFolder, RepositoryEntry
from app.features.gitops.sync_warnings import WARNINGS_MAX, stored_warnings
from app.formats.pipeline_source import PIPELINE_SUFFIX
from app.writes.references import unmatched_selectors
from engine.core.errors import InvalidDocument, Problem
from engine.model.document_keys import JOB, document_key
from engine.model.jobs.job import Document, Job
from engine.model.ownership import REPOSITORY_PREFIX
from engine.model.repository_sync import RepositorySyncState, SyncedResource
from engine.model.resource import REPOSITORY, Resource
from engine.model.templates.template import PublishedTemplate
from engine.state.view import View

APPROVAL_RATIO: Final = 20
"""A commit needs approval if it removes more than one in this many synced resources."""


class CommitDocument(NamedTuple):
    """A document in a commit. `key` is the key of its job or resource in the cluster.

    `code` is the folder that it names. If only that has changed, `synced_version` is the version
    that the last sync wrote. `may_have_run` is false only if the document is known to be new, which
    it is not in a cluster's first sync.
    """

    key: str
    digest: str
    path: str
    document: Document
    code: CodeFolder | None = None
    synced_version: int = 0
    may_have_run: bool = False

    @property
    def is_job(self) -> bool:
        """Whether the document defines a job or a workflow, which is a kind of job."""
        return self.key.startswith(f"{JOB}/")

    @property
    def name(self) -> str:
        """The resource's name, prefixed with its namespace if it has one."""
        return self.key.partition("/")[2]


@dataclass(slots=True)
class Plan:
    """The resources that a commit defines, compared with the previous sync.

    Attributes:
        paths: the file of every resource that the commit defines.
        wanted: the resources to write, because their documents changed or their drift is reverted.
        moved: the new records of unchanged documents whose files changed.
        removed: the resources that the repository synced before and no longer defines.
        deleted: those of `removed` that no other repository defines.
        templates: all templates of the commit. They have no records, because they cannot drift.
        template_problems: the problems that keep only a template from being published.
        ignored: the reason for each path that is skipped.
        warnings: the first probable mistakes that do not stop the sync.
        hides_removal: a newly ignored path may hold what is `removed`.
    """

    commit: str
    paths: dict[str, str] = field(default_factory=dict)
    wanted: dict[str, CommitDocument] = field(default_factory=dict)
    moved: dict[str, SyncedResource] = field(default_factory=dict)
    removed: tuple[str, ...] = ()
    deleted: tuple[str, ...] = ()
    templates: dict[str, CommitDocument] = field(default_factory=dict)
    template_problems: list[Problem] = field(default_factory=list)
    ignored: dict[str, str] = field(default_factory=dict)
    warnings: list[str] = field(default_factory=list)
    hides_removal: bool = False

    @property
    def wanted_jobs(self) -> list[CommitDocument]:
        return [source for source in self.wanted.values() if source.is_job]

    @property
    def wanted_resources(self) -> list[CommitDocument]:
        return [source for source in self.wanted.values() if not source.is_job]

    @property
    def document_files(self) -> list[str]:
        """The files that define resources or templates. A pipeline's file is code instead."""
        paths = {*self.paths.values(), *(source.path for source in self.templates.values())}
        return sorted(path for path in paths if not path.endswith(PIPELINE_SUFFIX))

    def warn(self, warning: Problem | str) -> None:
        if len(self.warnings) < WARNINGS_MAX:
            self.warnings.append(str(warning))

    def needs_approval(self, synced: RepositorySyncState, removals_max: int) -> bool:
        """Return whether a person has to approve the deletions that a Git sync would make."""
        return self.hides_removal or removes_too_much(self.removed, synced, removals_max)


def templates_of(view: View, repository: str) -> list[PublishedTemplate]:
    """Return the versions of templates that a repository has published."""
    published = (template for versions in view.templates() for template in versions)
    return [each for each in published if each.published_by == REPOSITORY_PREFIX + repository]


def known_files(
    view: View, repository: str, synced: RepositorySyncState, reverted: Collection[str] = ()
) -> list[str]:
    """Return the Git hashes of the files that are already synced and need not be read again."""
    if synced.fault or synced.removing:  # a file may have been only partly applied
        return []
    if stored_warnings(synced.ignored):  # duplicates and skipped documents have no records
        return []
    if templates_of(view, repository):  # nor have templates, which may share a file with jobs
        return []
    stale = {
        file_of(record.digest)
        for key, record in synced.things.items()
        if key in reverted or names_folder(record.digest) or is_short(record.digest)
    }
    return sorted({file_of(record.digest) for record in synced.things.values()} - stale)


def plan_sync(
    view: View,
    repository: str,
    synced: RepositorySyncState,
    commit: str,
    entries: Iterable[RepositoryEntry],
    reverted: Collection[str] = (),
) -> Plan:
    """Plan the sync of a commit. The resources in `reverted` are written even if unchanged in Git.

    Raises:
        InvalidDocument: a kind is unknown, a resource has conflicting definitions, or the commit
            deletes a resource that a skipped file may be meant to define.
    """
    by_file: dict[str, list[str]] = {}
    for key, record in synced.things.items():
        by_file.setdefault(file_of(record.digest), []).append(key)
    plan, problems = Plan(commit), list[Problem]()
    owners = _other_owners(view, repository)

    digests: dict[str, str] = {}

    def define(key: str, path: str, digest: str) -> bool:
        """Record a definition, and return whether it is the resource's first."""
        if first := plan.paths.get(key):
            reason = f"{key} is already defined in {first}"
            duplicate = Problem(path, reason, "remove one of the definitions")
            if is_same_document(digests[key], digest):
                plan.warn(duplicate)
            else:
                problems.append(duplicate)
            return False
        if owner := owners.get(key):
            problems.append(
                Problem(
                    path,
                    f"{key} is already defined in the repository {owner}",
                    "remove one of the definitions",
                )
            )
        plan.paths[key], digests[key] = path, digest
        return True

    mistakes = []
    for entry in entries:
        if entry.problem:
            plan.template_problems.append(entry.problem)
        elif entry.document and entry.document.get("kind") == TEMPLATE:
            _add_template(plan, entry, entry.document)
        elif entry.ignored:
            plan.ignored[entry.path] = entry.ignored
            if entry.hint:
                mistakes.append(entry)
                plan.warn(Problem(entry.path, entry.ignored, entry.hint))
        elif entry.document is None:
            for key in by_file.get(entry.digest, ()):
                define(key, entry.path, synced.things[key].digest)
            if reason := synced.ignored.get(entry.path):
                plan.ignored[entry.path] = reason
        else:
            try:
                key = document_key(entry.document)
            except InvalidDocument as error:
                problems += [replace(item, field=f"{entry.path}: kind") for item in error.problems]
                continue
            digest = full_digest(entry.digest, entry.document, entry.code)
            if define(key, entry.path, digest):
                source = CommitDocument(key, digest, entry.path, entry.document, entry.code)
                source = source._replace(may_have_run=not synced.commit or key in synced.things)
                _compare(view, plan, source, None if key in reverted else synced.things.get(key))
    InvalidDocument.raise_if_any(problems)
    plan.removed = tuple(key for key in synced.things if key not in plan.paths)
    plan.deleted = tuple(key for key in plan.removed if key not in owners)
    _check_deletions(plan.deleted, mistakes, synced)
    new_reasons = {reason for path, reason in plan.ignored.items() if path not in synced.ignored}
    plan.hides_removal = bool(plan.deleted and new_reasons - {KUBERNETES})
    return plan


def _add_template(plan: Plan, entry: RepositoryEntry, document: Document) -> None:
    namespace = document.get("namespace") or "default"
    ref = f"{document.get('category')}/{document.get('name')}"
    key = f"{TEMPLATE}/{namespace}/{ref} {document.get('version')}"
    source = CommitDocument(key, entry.digest, entry.path, document, entry.code)
    first = plan.templates.setdefault(key, source)
    if first.document != document:
        reason = f"{key} is already defined in {first.path}"
        plan.template_problems.append(Problem(entry.path, reason, "remove one of the definitions"))


def _check_deletions(
    deleted: Sequence[str], mistakes: Iterable[RepositoryEntry], synced: RepositorySyncState
) -> None:
    """Refuse deletions if a file that seems meant for Chronos is skipped, and may define one."""
    names = {key.rpartition("/")[2] for key in deleted}
    problems = [
        Problem(entry.path, entry.ignored, entry.hint)
        for entry in mistakes
        if entry.ignored == SYMLINK
        or entry.ignored != synced.ignored.get(entry.path)
        or names.intersection(entry.names)
    ]
    if deleted and problems:
        raise InvalidDocument(problems)


def _compare(view: View, plan: Plan, source: CommitDocument, record: SyncedResource | None) -> None:
    """Add a document to the sync plan, unless it is already recorded with the same content."""
    if record is None or not is_same_document(record.digest, source.digest):
        if record and source.code and has_same_text(record.digest, source.digest):
            source = source._replace(synced_version=record.version)
        plan.wanted[source.key] = source
        return
    moved = SyncedResource(record.version, source.digest)
    # An upgrade alone must not enable a job that was disabled under an earlier release.
    if moved != record and not (is_short(record.digest) and is_switched(view, source.key, moved)):
        plan.moved[source.key] = moved


def _other_owners(view: View, repository: str) -> dict[str, str]:
    """Map each resource that another enabled repository manages to that repository's name."""
    return {
        key: other.name
        for other in view.resources(REPOSITORY)
        if other.name != repository and other.body.get("enabled", True)
        for key in view.sync_state(other.name).things
    }


def warn_about_unmatched_selectors(view: View, plan: Plan) -> None:
    """Add a warning for each selector of an applied commit that names a job that does not exist."""
    jobs = view.jobs()
    for key, path in plan.paths.items():
        if resource := view.resource(key):
            for name, selector in unmatched_selectors(resource.kind, resource.body, jobs):
                reason = f"{selector} in the {name} of {key} matches no job"
                plan.warn(Problem(path, reason, "if the job was renamed, write its new name"))


def live_resource(view: View, key: str) -> Job | Resource | None:
    """Return the job or resource with the given key, or None if it does not exist."""
    kind, _, name = key.partition("/")
    return view.job(name) if kind == JOB else view.resource(key)


def version_of(view: View, key: str) -> int:
    """Return the version of a resource in the cluster, or 0 if it does not exist."""
    live = live_resource(view, key)
    return live.version if live else 0


def is_switched(view: View, key: str, record: SyncedResource) -> bool:
    """Return whether a job's enabled state differs from its Git document.

    Enabling or disabling a job creates no new version, so it is checked separately.
    """
    return _is_switched(live_resource(view, key), record)


def _is_edited(live: Job | Resource, record: SyncedResource) -> bool:
    if isinstance(live, Job):
        return not live.is_unedited_since(record.version)
    return live.version != record.version


def _is_switched(live: Job | Resource | None, record: SyncedResource) -> bool:
    return isinstance(live, Job) and record.enabled not in (None, live.enabled)


def drifted(view: View, records: Mapping[str, SyncedResource]) -> list[str]:
    """Return the keys of resources changed or deleted in the cluster since their last sync."""
    return [
        key
        for key, record in records.items()
        if (live := live_resource(view, key)) is None
        or _is_edited(live, record)
        or _is_switched(live, record)
    ]


def removes_too_much(removed: Sequence[str], synced: RepositorySyncState, most: int) -> bool:
    """Return whether a commit removes so many resources that a person must approve it.

    A commit that removes everything may only have moved the folder.
    """
    all_of_them = len(synced.things)
    return bool(removed) and (
        len(removed) > most
        or len(removed) > max(1, all_of_them // APPROVAL_RATIO)
        or (len(removed) == all_of_them and all_of_them > 1)
    )
