"""What a commit changes here: compared with what the cluster has, thing by thing."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple

from app.gitops.asked import Found
from app.gitops.digests import enabled_in, file_of, full_digest, is_same_document, is_short
from app.gitops.documents import KUBERNETES
from engine.core.errors import InvalidDocument, Problem
from engine.model import workflow_document
from engine.model.job import Document, Job
from engine.model.resource import REPOSITORY, Resource
from engine.model.synced import Held, Synced
from engine.model.things import JOB, key_in
from engine.state.view import View

SHARE: Final = 20
"""A commit that removes more than one in so many things is asked about."""


class Thing(NamedTuple):
    """A document of a commit; `key` is what the cluster calls the thing."""

    key: str
    digest: str
    path: str
    document: Document

    @property
    def is_job(self) -> bool:
        """Whether it is a job, or a workflow, which is one."""
        return self.key.startswith(f"{JOB}/")

    @property
    def name(self) -> str:
        """Its name, behind its namespace if it is in one."""
        return self.key.partition("/")[2]

    def as_job(self) -> Document:
        """The document of the job that it is."""
        if self.document["kind"] == workflow_document.KIND:
            return workflow_document.as_job(self.document)
        return {name: one for name, one in self.document.items() if name != "kind"}


@dataclass(slots=True)
class Plan:
    """The resources that a commit defines, compared with the previous sync.

    Attributes:
        paths: the file of every resource that the commit defines.
        wanted: the resources to write, because their documents changed or their drift is reverted.
        moved: the new records of unchanged documents whose files changed.
        gone: the resources that the repository synced before and no longer defines.
        deleted: those of `gone` that no other repository defines.
        ignored: the reason for each path that is skipped.
        hides_removal: a newly ignored path may hold what is `gone`.
    """

    commit: str
    paths: dict[str, str] = field(default_factory=dict)
    wanted: dict[str, Thing] = field(default_factory=dict)
    moved: dict[str, Held] = field(default_factory=dict)
    gone: tuple[str, ...] = ()
    deleted: tuple[str, ...] = ()
    ignored: dict[str, str] = field(default_factory=dict)
    hides_removal: bool = False

    def needs_approval(self, synced: Synced, removals_max: int) -> bool:
        """Whether a person has to approve the removals."""
        return self.hides_removal or is_much(self.gone, synced, removals_max)


def known_files(view: View, synced: Synced, reverted: Collection[str] = ()) -> list[str]:
    """The Git hashes of the files that need not be read again."""
    if synced.fault or synced.removing:  # a file may have been applied in part
        return []
    is_upgraded = view.level() >= 4
    stale = {
        file_of(held.digest)
        for key, held in synced.things.items()
        if key in reverted or (is_upgraded and is_short(held.digest))
    }
    return sorted({file_of(held.digest) for held in synced.things.values()} - stale)


def plan_of(
    view: View,
    repository: str,
    synced: Synced,
    commit: str,
    found: Iterable[Found],
    reverted: Collection[str] = (),
) -> Plan:
    """Plan the sync of a commit. The resources in `reverted` are written even if unchanged in Git.

    Raises:
        InvalidDocument: a kind is unknown, or a resource is defined twice.
    """
    by_file: dict[str, list[str]] = {}
    for key, held in synced.things.items():
        by_file.setdefault(file_of(held.digest), []).append(key)
    plan, problems = Plan(commit), list[Problem]()
    owners, is_upgraded = _other_owners(view, repository), view.level() >= 4

    def define(key: str, path: str) -> None:
        if first := plan.paths.get(key):
            problems.append(Problem(path, f"has {key}, and so has {first}", "keep one"))
        elif owner := owners.get(key):
            problems.append(
                Problem(path, f"has {key}, and so has the repository {owner}", "keep one")
            )
        plan.paths[key] = path

    for entry in found:
        if entry.ignored:
            plan.ignored[entry.path] = entry.ignored
        elif entry.document is None:
            for key in by_file.get(entry.digest, ()):
                define(key, entry.path)
            if reason := synced.ignored.get(entry.path):
                plan.ignored[entry.path] = reason
        else:
            try:
                key = key_in(entry.document)
            except InvalidDocument as error:
                problems += [replace(item, field=f"{entry.path}: kind") for item in error.problems]
                continue
            define(key, entry.path)
            digest = full_digest(entry.digest, entry.document) if is_upgraded else entry.digest
            thing = Thing(key, digest, entry.path, entry.document)
            _compare(view, plan, thing, None if key in reverted else synced.things.get(key))
    if problems:
        raise InvalidDocument(problems)
    plan.gone = tuple(key for key in synced.things if key not in plan.paths)
    plan.deleted = tuple(key for key in plan.gone if key not in owners)
    new_reasons = {reason for path, reason in plan.ignored.items() if path not in synced.ignored}
    plan.hides_removal = is_upgraded and bool(plan.deleted and new_reasons - {KUBERNETES})
    return plan


def _compare(view: View, plan: Plan, thing: Thing, held: Held | None) -> None:
    """Add a document to the plan, unless it is already recorded as it is."""
    if held is None or not is_same_document(held.digest, thing.digest):
        plan.wanted[thing.key] = thing
        return
    moved = Held(held.version, thing.digest)
    # An upgrade alone must not enable a job that was disabled under an earlier release.
    if moved != held and not (is_short(held.digest) and is_switched(view, thing.key, moved)):
        plan.moved[thing.key] = moved


def _other_owners(view: View, repository: str) -> dict[str, str]:
    """The resources of the other enabled repositories, each with its repository."""
    return {
        key: other.name
        for other in view.resources(REPOSITORY)
        if other.name != repository and other.body.get("enabled", True)
        for key in view.synced(other.name).things
    }


def live_resource(view: View, key: str) -> Job | Resource | None:
    """The job or other resource that has a key."""
    kind, _, name = key.partition("/")
    return view.job(name) if kind == JOB else view.resource(key)


def version_of(view: View, key: str) -> int:
    """The version of a resource in the cluster, or 0 if it does not exist."""
    live = live_resource(view, key)
    return live.version if live else 0


def is_switched(view: View, key: str, held: Held) -> bool:
    """Whether a job is enabled or disabled against its document, which creates no new version."""
    return _is_switched(live_resource(view, key), held)


def _is_switched(live: Job | Resource | None, held: Held) -> bool:
    return isinstance(live, Job) and enabled_in(held.digest) not in (None, live.enabled)


def drifted(view: View, things: Mapping[str, Held]) -> list[str]:
    """The resources that were changed or deleted in the cluster since they were synced."""
    return [
        key
        for key, held in things.items()
        if (live := live_resource(view, key)) is None
        or live.version != held.version
        or _is_switched(live, held)
    ]


def is_much(gone: Sequence[str], synced: Synced, most: int) -> bool:
    """Whether a person should agree before so much is removed.

    A commit that removes everything may only have moved the folder.
    """
    all_of_them = len(synced.things)
    return bool(gone) and (
        len(gone) > most
        or len(gone) > max(1, all_of_them // SHARE)
        or (len(gone) == all_of_them and all_of_them > 1)
    )
