"""The points at which built-in features take part in the work of a node."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from typing import Any

from app.writes.jobs import (
    CheckJobs,
    FillTemplate,
    StoreCode,
    TemplateSecrets,
    refuse_code,
    refuse_template,
)
from app.writes.resources import CheckHolds, Confirm, ConfirmDeletion
from engine.core.errors import Problem
from engine.dispatch.dispatcher import MakeDispatcher
from engine.dispatch.hooks import DispatchHooks, NoHooks
from engine.dispatch.protocols.command import ClusterFiles
from engine.files.store import ContentId
from engine.files.whereabouts import ContentArchive, LostFiles
from engine.history.readable import Readable
from engine.model.jobs.code import Code
from engine.model.jobs.job import Document, Job, JobSpec
from engine.model.kinds import ValidatedResource
from engine.model.resource import Resource
from engine.state.view import View

EstimateCosts = Callable[[View, Readable, Sequence[tuple[Job | None, Job]]], list[Document | None]]


class NodeHooks:
    """Callbacks that features register in their `setup` functions, before the node starts.

    Attributes:
        protocols: dispatcher factories, by protocol name.
        job_checks: validate jobs before they are saved. They may block.
        fill_template: completes a job document that refers to a template. It may block.
        template_form: returns a job as a document that refers to its template, or None.
        store_code: puts the code of jobs on a majority of the nodes before they are saved.
        cluster_files: returns the node's access to code and files, which it creates on first use.
        make_room: free disk space before new content is refused, in this order. They block.
        content_archives: return the places besides the nodes that may have content.
        fetch_content: brings content here unless it is lost, or raises `NotReady`. It blocks.
        lost_files: knows which files of runs no longer exist anywhere.
        resource_checks: check that what resources need outside the Raft log exists.
        deletion_checks: refuse to delete a resource that has the only copy of some data.
        removal_checks: given a Raft address, refuse to remove a node whose data would be lost.
        hold_checks: find the legal holds that match nothing. They may block.
        resource_fields: by kind, returns additional API fields for each resource. It may block.
        status_fields: by field name, returns an additional value for the node's status.
        estimate_costs: given a caller's view and history, and jobs before and after a change,
            returns the cost of each change or None. It may block.
        trace_url: given a run's API document and its outermost run, returns a link or "".
        after_dispatch_start: called before the node reads its log.
        before_api_stop: must end long requests, because the API waits for their responses.
        after_dispatch_stop: called in a thread, once no attempt is running.
        after_last_result: called in a thread, once the last results are in the log.
    """

    def __init__(self) -> None:
        self.protocols: dict[str, MakeDispatcher] = {}
        self.job_checks: list[CheckJobs] = []
        self.fill_template: FillTemplate = refuse_template
        self.template_form: Callable[[Job], Document | None] = lambda _: None
        self.store_code: StoreCode = refuse_code
        self.cluster_files: Callable[[], ClusterFiles | None] = lambda: None
        self.make_room: list[Callable[[], None]] = []
        self.content_archives: list[Callable[[], Sequence[ContentArchive]]] = []
        self.fetch_content: Callable[[ContentId], None] = lambda _: None
        self.lost_files: Callable[[], LostFiles] = LostFiles
        self.resource_checks: list[Confirm] = []
        self.deletion_checks: list[ConfirmDeletion] = []
        self.removal_checks: list[Callable[[str], Awaitable[None]]] = []
        self.hold_checks: list[CheckHolds] = []
        self.resource_fields: dict[str, Callable[[Sequence[Resource]], Iterable[Document]]] = {}
        self.status_fields: dict[str, Callable[[], Any]] = {}
        self.estimate_costs: EstimateCosts = lambda _view, _history, changes: [None] * len(changes)
        self.trace_url: Callable[[Mapping[str, Any], str], str] = lambda _run, _root: ""
        self.after_dispatch_start: list[Callable[[], None]] = []
        self.before_api_stop: list[Callable[[], None]] = []
        self.after_dispatch_stop: list[Callable[[], None]] = []
        self.after_last_result: list[Callable[[], None]] = []
        self.set_dispatch_hooks(NoHooks())

    def set_dispatch_hooks(self, hooks: DispatchHooks) -> None:
        """Install the hooks that prepare an attempt's request and evaluate its response.

        Their methods are copied onto this object, which saves calls per attempt.
        """
        self.has_hooks = hooks.has_hooks
        self.prepares, self.prepare = hooks.prepares, hooks.prepare
        self.judges, self.judge = hooks.judges, hooks.judge

    def check_jobs(self, jobs: Sequence[tuple[JobSpec, bool]]) -> None:
        for check in self.job_checks:
            check(jobs)

    def fill_template_of(
        self, document: Mapping[str, Any], stored: Job | None, actor: str
    ) -> tuple[Document, TemplateSecrets]:
        return self.fill_template(document, stored, actor)

    async def store_code_of(self, code: Code, namespace: str, source: str, folder_of: str) -> None:
        await self.store_code(code, namespace, source, folder_of)

    def find_cluster_files(self) -> ClusterFiles | None:
        return self.cluster_files()

    async def check_resources(self, documents: Sequence[ValidatedResource]) -> None:
        for check in self.resource_checks:
            await check(documents)

    async def check_deletion(self, resource: Resource) -> None:
        for check in self.deletion_checks:
            await check(resource)

    def check_holds(
        self, documents: Sequence[ValidatedResource], jobs: Collection[str]
    ) -> Mapping[int, Problem]:
        return dict(item for check in self.hold_checks for item in check(documents, jobs).items())


def call_all(callbacks: Iterable[Callable[[], None]]) -> None:
    for callback in callbacks:
        callback()
