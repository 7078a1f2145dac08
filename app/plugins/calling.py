"""Calls the plugins of a job, one after the other, and lets nobody wait for them but their job.

What hooks are asked is a generator: it yields a call and goes on with what that answered, in the
thread of whichever process ran it. So no thread is held while a plugin runs.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple, TypeVar

import structlog
from msgspec import UNSET, structs

from app.plugins import said
from app.plugins.book import Book, Plugin
from app.plugins.costs import Costs
from app.plugins.files import ModuleFiles
from app.plugins.lane import Lane
from app.plugins.said import NOTHING, Told
from app.plugins.terms import AFTER, ANSWER, BEFORE, REQUEST, VALIDATE, Call, Done
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.extras import lacks
from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import Request, Unsendable
from engine.model.execution import AttemptResult, Execution
from engine.model.job import Document, Job, JobSpec
from engine.state.messages import Committed
from engine.state.messages.executions import ExecutionEnded
from engine.state.view import View

log = structlog.get_logger(__name__)

FAIL: Final = "fail"
SLOW_US: Final = 10_000
"""Who took longer last time, or broke, is called by a process of its own: the others go on."""
VALIDATED_S: Final = 60.0
NOT_READY: Final = "its module is not ready on this node"
BROKEN: Final = "what its plugins say cannot be used; the log of this node says why"
PROBLEMS_MAX: Final = 100

T = TypeVar("T")


class Asked(NamedTuple):
    """A hook of a plugin, and what it is given."""

    plugin: Plugin
    hook: str
    given: Document


class Answer(NamedTuple):
    """What a plugin answered, or why it did not."""

    told: Told = NOTHING
    fault: str = ""


Steps = Generator[Asked, Answer, T]


class Plugins:
    """See the module; stands between the log and targets.

    Args:
        view: where plugins and jobs are known.
        folder: for their modules.
        clock: says how long one is left alone.
        epoch: under which this node leads; 0 where it does not.
    """

    def __init__(self, view: View, folder: Path, clock: Clock, epoch: Callable[[], int]):
        self.files = ModuleFiles(folder)
        self.costs = Costs(clock)
        self.book = Book(view.resources, lambda: view.resource_changes)
        self.lacking = lacks("plugins") or ""
        """Why no plugin runs here; empty where they do."""
        self._view = view
        self._epoch = epoch
        self._admissions: dict[ExecutionId, Future[Request | Unsendable]] = {}
        """The result of `before` for each open run. A new leader calls the hook again."""
        self._lanes = Lane(folder, "plugin-calls"), Lane(folder, "slow-plugin-calls")
        self._slow: set[str] = set()
        self._hooks: dict[str, tuple[str, ...]] = {}
        self._ready: set[str] = set()
        self._put_off: list[Callable[[], None]] = []
        """Calls that must not be left out, of modules that are being compiled."""

    def warm(self) -> None:
        """All modules are compiled: have the processes begin, and make the calls that waited."""
        if self.book.plugins and not self.lacking:
            for lane in self._lanes:
                lane.warm()
        put_off, self._put_off = self._put_off, []
        if put_off:
            threading.Thread(target=lambda: [go_on() for go_on in put_off], daemon=True).start()

    def stop(self) -> None:
        """End the processes."""
        for lane in self._lanes:
            lane.stop()

    # ---- between the log and targets -------------------------------------------------------------

    def prepares(self, request: Request) -> bool:
        """As in `Between`."""
        if not self.book.plugins or request.execution.lease is not None:
            return False
        plugins = self._of(request.execution, request.job)
        return any(self._wants(plugin, BEFORE, REQUEST) for plugin in plugins)

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        """As in `Between`."""
        runs = self._view.enclosing_runs(request.execution)
        self._admit([*runs, (request.execution, request.job)], request, then)

    def _of(self, execution: Execution, job: Job) -> Sequence[Plugin]:
        """The plugins of a job, and of the workflows that run it as a step, by name."""
        if execution.part is None:
            return self.book.of(job)
        jobs = (job, *(workflow for _, workflow in self._view.enclosing_runs(execution)))
        found = {plugin.name: plugin for member in jobs for plugin in self.book.of(member)}
        return [found[name] for name in sorted(found)]

    def _admit(
        self,
        runs: Sequence[tuple[Execution, Job]],
        request: Request,
        then: Callable[[Request | Unsendable], None],
    ) -> None:
        """Call `before` for each of these runs that it has not admitted, then prepare the request.

        A workflow sends nothing itself, so its hook is called when its first step is about to.
        """
        if not runs:
            self._go(self._prepared(request, REQUEST), then, Unsendable(BROKEN))
            return
        (run, job), *inner = runs

        def proceed(admission: Future[Request | Unsendable]) -> None:
            if isinstance(outcome := admission.result(), Unsendable):
                if not outcome.is_final:  # the plugin failed, so the next attempt calls it again
                    self._admissions.pop(run.id, None)
                then(outcome)
            else:
                self._admit(inner, request, then)

        new: Future[Request | Unsendable] = Future()
        admission = self._admissions.setdefault(run.id, new)
        admission.add_done_callback(proceed)
        if admission is new:
            if self._view.execution(run.id) is None:  # it has ended, so `take` will not remove it
                self._admissions.pop(run.id, None)
            hook = self._prepared(Request(execution=run, job=job), BEFORE)
            self._go(hook, new.set_result, Unsendable(BROKEN))

    def _prepared(self, request: Request, hook: str) -> Steps[Request | Unsendable]:
        for plugin in self._of(request.execution, request.job):
            if not self._wants(plugin, hook):
                continue
            given = said.of_run(request.execution, request.job)
            given[REQUEST] = said.of_request(request.job)
            reply, fault = yield Asked(plugin, hook, given)
            if reply.refuse:
                return Unsendable(f"the plugin {plugin.name}: {reply.refuse}", is_final=True)
            if reply.request and hook == REQUEST:
                try:
                    request = said.with_request(request, reply.request)
                except (InvalidDocument, TypeError, AttributeError) as error:
                    fault = f"what it wants to be sent cannot be: {said.reason_of(error)}"
                    self.costs.add(plugin.name, plugin.version, hook, Done(fault=fault))
            if fault and plugin.spec.on_error == FAIL:
                return Unsendable(f"the plugin {plugin.name} failed: {fault}")
        return request

    def judges(self, request: Request) -> bool:
        """As in `Between`."""
        if not self.book.plugins:
            return False
        plugins = self._of(request.execution, request.job)
        return any(self._wants(plugin, ANSWER) for plugin in plugins)

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        """As in `Between`."""
        if result.lease is not UNSET:  # its target works on, and this is no answer yet
            then(result)
        else:
            self._go(self._judged(request, result), then, result)

    def _judged(self, request: Request, result: AttemptResult) -> Steps[AttemptResult]:
        for plugin in self._of(request.execution, request.job):
            if not self._wants(plugin, ANSWER):
                continue
            given = said.of_run(request.execution, request.job) | said.of_answer(result)
            told, fault = yield Asked(plugin, ANSWER, given)
            if told.answer:
                result = said.with_answer(request.job, result, told.answer, plugin.name)
            elif fault and plugin.spec.on_error == FAIL:
                failed = said.Judged(error=f"it failed: {fault}")
                result = said.with_answer(request.job, result, failed, plugin.name)
        return result

    # ---- runs that are over ----------------------------------------------------------------------

    def take(self, committed: Committed) -> None:
        """Tell plugins of runs that ended while this node leads."""
        if not self._epoch() or not self.book.plugins:
            if self._admissions:
                self._admissions.clear()
            return
        for event in committed.events:
            if type(event) is ExecutionEnded:
                self._admissions.pop(event.execution.id, None)
                try:
                    plugins = self._of(event.execution, event.job)
                    hooked = [plugin for plugin in plugins if self._wants(plugin, AFTER)]
                    if hooked:
                        self._go(self._ended(event, hooked), lambda _: None, None)
                except Exception as error:
                    report_item_failure("job", event.job.id, error)

    def _ended(self, event: ExecutionEnded, plugins: Sequence[Plugin]) -> Steps[None]:
        for plugin in plugins:
            yield Asked(plugin, AFTER, said.of_end(event))

    # ---- documents -------------------------------------------------------------------------------

    def check(self, jobs: Sequence[tuple[JobSpec, bool]]) -> None:
        """Let pass what no plugin finds fault with; not for a thread that others wait for.

        Args:
            jobs: each a spec, and whether it is enabled.

        Raises:
            InvalidDocument: with all that plugins say.
            NotReady: that takes too long.
        """
        if not self.book.plugins:
            return
        found: Future[list[Problem]] = Future()
        self._go(self._checked(jobs), found.set_result, [Problem("name", BROKEN)])
        try:
            problems = found.result(VALIDATED_S)
        except TimeoutError:
            raise NotReady("plugins are busy; write fewer jobs at once") from None
        if problems:
            raise InvalidDocument(problems[:PROBLEMS_MAX])

    def _checked(self, jobs: Sequence[tuple[JobSpec, bool]]) -> Steps[list[Problem]]:
        problems = []
        for place, (spec, enabled) in enumerate(jobs):
            where = f"jobs[{place}]." if len(jobs) > 1 else ""
            for plugin in self.book.about(spec):
                if not self._wants(plugin, VALIDATE):
                    continue
                told, fault = yield Asked(plugin, VALIDATE, said.of_document(spec, enabled=enabled))
                if fault and plugin.spec.on_error == FAIL:
                    reason = f"cannot be checked: the plugin {plugin.name} failed: {fault}"
                    problems.append(Problem(f"{where}name", reason))
                problems += [
                    Problem(f"{where}{one.field}", one.reason, one.hint or f"so says {plugin.name}")
                    for one in told.problems
                ]
        return problems

    # ---- calls -----------------------------------------------------------------------------------

    def _wants(self, plugin: Plugin, *hooks: str) -> bool:
        """Whether a plugin has one of these hooks; one whose module is not here may have any."""
        digest = plugin.spec.module
        known = self._hooks.get(digest)
        if known is None:
            if (known := self.files.hooks(digest)) is None:
                return True
            self._hooks[digest] = known
        return any(hook in known for hook in hooks)

    def is_ready(self, digest: str) -> bool:
        """Whether a module is compiled here."""
        if digest not in self._ready and self.files.found(digest) is not None:
            self._ready.add(digest)
        return digest in self._ready

    def _go(
        self,
        steps: Steps[T],
        then: Callable[[T], None],
        instead: T,
        answer: Answer | None = None,
        again: Asked | None = None,
    ) -> None:
        """Take the next steps, until a plugin has to be waited for or all are done.

        Whoever waits for the last of them hears of it `instead`, should this break. A call that was
        put off is made `again`, once.
        """
        try:
            while True:
                asked = again or (next(steps) if answer is None else steps.send(answer))
                why = self._barred(asked.plugin)
                if not why:
                    break
                if why == NOT_READY and asked.plugin.spec.on_error == FAIL and not again:
                    put_off = partial(self._go, steps, then, instead, again=asked)
                    self._put_off.append(put_off)
                    return
                answer, again = Answer(fault=why), None
            call = _call(asked)
        except StopIteration as done:
            then(done.value)
        except Exception:
            log.exception("what plugins say cannot be used")
            then(instead)
        else:
            lane = self._lanes[asked.plugin.name in self._slow]
            lane.ask(call, lambda done: self._go(steps, then, instead, self._read(asked, done)))

    def _barred(self, plugin: Plugin) -> str:
        """Why a plugin is not called now."""
        if self.lacking:
            return self.lacking
        if not self.is_ready(plugin.spec.module):
            return NOT_READY
        if self.costs.rests(plugin.name, plugin.version):
            return "it failed too often, and is left alone for a while"
        return ""

    def _read(self, asked: Asked, done: Done) -> Answer:
        plugin, hook, _ = asked
        if done.fault or done.took_us > SLOW_US:
            self._slow.add(plugin.name)
        else:
            self._slow.discard(plugin.name)
        if done.is_stale:
            self.files.forget(plugin.spec.module)
            self._ready.discard(plugin.spec.module)
            return Answer(fault=done.fault)
        fault, told = done.fault, NOTHING
        if not fault:
            try:
                told = said.read(done.answer)
            except ValueError as error:
                fault = f"its answer cannot be read: {error}"
        if not fault and (told.count or told.gauge):
            fault = self.costs.note(plugin.name, told.count, told.gauge)
        self.costs.add(plugin.name, plugin.version, hook, structs.replace(done, fault=fault))
        return Answer(told, fault)


def _call(asked: Asked) -> Call:
    plugin, hook, given = asked
    return Call(
        digest=plugin.spec.module,
        hook=hook,
        given=said.encode({"hook": hook, "settings": plugin.spec.settings, **given}),
        terms=plugin.terms,
    )
