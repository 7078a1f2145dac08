"""Calls a job's plugins in sequence, so that only that job waits for them.

Each sequence of hooks is a generator. It yields a call and resumes with the result, in the thread
that serves the process that ran the call. No thread is therefore blocked while a plugin runs.
"""

from __future__ import annotations

import threading
from collections.abc import Callable, Generator, Sequence
from concurrent.futures import Future
from functools import partial
from pathlib import Path
from typing import Final, NamedTuple

import structlog
from msgspec import UNSET, structs

from app.features.plugins import payloads
from app.features.plugins.catalog import Plugin, PluginCatalog
from app.features.plugins.files import ModuleFiles
from app.features.plugins.payloads import EMPTY_OUTPUT, HookOutput
from app.features.plugins.process import PluginProcess
from app.features.plugins.protocol import (
    AFTER,
    ANSWER,
    BEFORE,
    REQUEST,
    VALIDATE,
    PluginCall,
    PluginCallResult,
)
from app.features.plugins.usage import PluginUsageTracker
from engine.core import limits
from engine.core.clock import Clock
from engine.core.containment import report_item_failure
from engine.core.errors import InvalidDocument, NotReady, Problem
from engine.core.extras import missing_extra
from engine.core.ids import ExecutionId
from engine.dispatch.dispatcher import STEP_RESPONSE_MAX, Request, Unsendable
from engine.model.jobs.job import Document, Job, JobSpec
from engine.model.runs.execution import AttemptResult, Execution
from engine.state.messages import Committed
from engine.state.messages.executions import ExecutionEnded
from engine.state.view import View

log = structlog.get_logger(__name__)

FAIL: Final = "fail"
SLOW_US: Final = 10_000
"""A plugin that failed or took longer than this moves to a separate process for slow calls."""
VALIDATION_TIMEOUT_S: Final = 60.0
NOT_READY: Final = "its module is not ready on this node"
BROKEN: Final = (
    "the results of its plugins could not be processed; see this node's log for the reason"
)
PROBLEMS_MAX: Final = 100


class HookCall(NamedTuple):
    """A call of one plugin hook, with its input.

    If the call `has_fallback`, its input may be the cause of a failure, which therefore does not
    count towards pausing the plugin. The custom metrics of a call that `is_repeat` are ignored.
    """

    plugin: Plugin
    hook: str
    payload: Document
    has_fallback: bool = False
    is_repeat: bool = False


class HookResult(NamedTuple):
    """The output of a plugin hook, or the error that prevented it."""

    output: HookOutput = EMPTY_OUTPUT
    error: str = ""


type HookSequence[T] = Generator[HookCall, HookResult, T]


class Plugins:
    """Calls plugin hooks when jobs are validated, before dispatch and after a response.

    Args:
        view: the cluster state, with plugins and jobs.
        folder: the directory for plugin modules.
        clock: times how long a failing plugin is paused.
        epoch: returns the epoch of this node's leadership, or 0 if it is not the leader.
    """

    def __init__(self, view: View, folder: Path, clock: Clock, epoch: Callable[[], int]):
        self.files = ModuleFiles(folder)
        self.costs = PluginUsageTracker(clock)
        self.catalog = PluginCatalog(view.resources, lambda: view.resource_changes)
        self.unavailable_reason = missing_extra("plugins") or ""
        """Why plugins cannot run on this node, or "" if they can."""
        self._view = view
        self._epoch = epoch
        self._admissions: dict[ExecutionId, Future[Request | Unsendable]] = {}
        """The result of `before` for each open run. A new leader calls the hook again."""
        self._lanes = (
            PluginProcess(folder, "plugin-calls"),
            PluginProcess(folder, "slow-plugin-calls"),
        )
        self._slow: set[str] = set()
        self._hooks: dict[str, tuple[str, ...]] = {}
        self._ready: set[str] = set()
        self._deferred_calls: list[Callable[[], None]] = []
        """Mandatory hook calls that are waiting for their modules to be compiled."""

    def warm(self) -> None:
        """Start the plugin processes and run the deferred calls, once all modules are compiled."""
        if self.catalog.plugins and not self.unavailable_reason:
            for lane in self._lanes:
                lane.warm()
        put_off, self._deferred_calls = self._deferred_calls, []
        if put_off:
            threading.Thread(target=lambda: [go_on() for go_on in put_off], daemon=True).start()

    def stop(self) -> None:
        """Stop the plugin processes."""
        for lane in self._lanes:
            lane.stop()

    # ---- dispatch hooks ----

    def has_hooks(self) -> bool:
        """Return whether any plugin is enabled."""
        return bool(self.catalog.plugins)

    def prepares(self, request: Request) -> bool:
        """Return whether any plugin has to be called before a request is sent."""
        if not self.catalog.plugins or request.execution.lease is not None:
            return False
        plugins = self._plugins_for(request.execution, request.job)
        return any(self._has_hook(plugin, BEFORE, REQUEST) for plugin in plugins)

    def prepare(self, request: Request, then: Callable[[Request | Unsendable], None]) -> None:
        """Run the plugins' `before` and `request` hooks, and pass the final request to `then`."""
        runs = self._view.enclosing_runs(request.execution)
        self._admit([*runs, (request.execution, request.job)], request, then)

    def _plugins_for(self, execution: Execution, job: Job) -> Sequence[Plugin]:
        """Return the plugins of a job and of the workflows that run it, sorted by name."""
        if execution.part is None:
            return self.catalog.for_job(job)
        jobs = (job, *(workflow for _, workflow in self._view.enclosing_runs(execution)))
        by_name = {
            plugin.name: plugin for member in jobs for plugin in self.catalog.for_job(member)
        }
        return [by_name[name] for name in sorted(by_name)]

    def _admit(
        self,
        runs: Sequence[tuple[Execution, Job]],
        request: Request,
        then: Callable[[Request | Unsendable], None],
    ) -> None:
        """Call the plugins' `before` hook for runs yet to pass it, then prepare the request.

        A workflow sends nothing itself, so its hook is called when its first step is about to be
        sent.
        """
        if not runs:
            self._advance(self._run_request_hooks(request, REQUEST), then, Unsendable(BROKEN))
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
            if (
                self._view.execution(run.id) is None
            ):  # it has ended, so `on_committed` will not remove it
                self._admissions.pop(run.id, None)
            hook = self._run_request_hooks(Request(execution=run, job=job), BEFORE)
            self._advance(hook, new.set_result, Unsendable(BROKEN))

    def _run_request_hooks(self, request: Request, hook: str) -> HookSequence[Request | Unsendable]:
        for plugin in self._plugins_for(request.execution, request.job):
            if not self._has_hook(plugin, hook):
                continue
            hook_input = payloads.of_run(request.execution, request.job)
            hook_input[REQUEST] = payloads.of_request(request.job)
            reply, failure = yield HookCall(plugin, hook, hook_input)
            if reply.refuse:
                return Unsendable(f"the plugin {plugin.name}: {reply.refuse}", is_final=True)
            if reply.request and hook == REQUEST:
                try:
                    request = yield from _edit_request(plugin, request, reply.request)
                except (InvalidDocument, TypeError, AttributeError) as error:
                    failure = (
                        f"the request that it returned is invalid: {payloads.reason_of(error)}"
                    )
                    self.costs.add(
                        plugin.name, plugin.version, hook, PluginCallResult(fault=failure)
                    )
            if failure and plugin.spec.on_error == FAIL:
                return Unsendable(f"the plugin {plugin.name} failed: {failure}")
        return request

    def judges(self, request: Request) -> bool:
        """Return whether any plugin has to evaluate the response to a request."""
        if not self.catalog.plugins:
            return False
        plugins = self._plugins_for(request.execution, request.job)
        return any(self._has_hook(plugin, ANSWER) for plugin in plugins)

    def judge(
        self, request: Request, result: AttemptResult, then: Callable[[AttemptResult], None]
    ) -> None:
        """Let plugins evaluate an attempt's response, and pass the final result to `then`."""
        # the target is still working, so this is not the final response
        if result.lease is not UNSET:
            then(result)
        else:
            self._advance(self._run_response_hooks(request, result), then, result)

    def _run_response_hooks(
        self, request: Request, result: AttemptResult
    ) -> HookSequence[AttemptResult]:
        prefix_max = max(len(result.response), STEP_RESPONSE_MAX)  # a plugin may lengthen it
        for plugin in self._plugins_for(request.execution, request.job):
            if self._has_hook(plugin, ANSWER):
                result = yield from _check_response(plugin, request, result, prefix_max)
        return result

    # ---- finished runs ----

    def on_committed(self, committed: Committed) -> None:
        """Call the plugins' `after` hooks for the runs that ended, if this node is the leader."""
        if not self._epoch() or not self.catalog.plugins:
            if self._admissions:
                self._admissions.clear()
            return
        for event in committed.events:
            if type(event) is ExecutionEnded:
                self._admissions.pop(event.execution.id, None)
                try:
                    plugins = self._plugins_for(event.execution, event.job)
                    hooked = [plugin for plugin in plugins if self._has_hook(plugin, AFTER)]
                    if hooked:
                        self._advance(self._run_after_hooks(event, hooked), lambda _: None, None)
                except Exception as error:
                    report_item_failure("job", event.job.id, error)

    def _run_after_hooks(
        self, event: ExecutionEnded, plugins: Sequence[Plugin]
    ) -> HookSequence[None]:
        for plugin in plugins:
            yield HookCall(plugin, AFTER, payloads.of_end(event))

    # ---- job validation ----

    def check(self, jobs: Sequence[tuple[JobSpec, bool]]) -> None:
        """Validate jobs with their plugins. Blocks, so do not call it in a shared thread.

        Args:
            jobs: each job's spec, and whether the job is enabled.

        Raises:
            InvalidDocument: with all problems that the plugins reported.
            NotReady: validation timed out.
        """
        if not self.catalog.plugins:
            return
        future: Future[list[Problem]] = Future()
        self._advance(self._run_validate_hooks(jobs), future.set_result, [Problem("name", BROKEN)])
        try:
            problems = future.result(VALIDATION_TIMEOUT_S)
        except TimeoutError:
            raise NotReady("validation by plugins timed out; save fewer jobs at once") from None
        if problems:
            raise InvalidDocument(problems[:PROBLEMS_MAX])

    def _run_validate_hooks(
        self, jobs: Sequence[tuple[JobSpec, bool]]
    ) -> HookSequence[list[Problem]]:
        problems = []
        for index, (spec, enabled) in enumerate(jobs):
            prefix = f"jobs[{index}]." if len(jobs) > 1 else ""
            for plugin in self.catalog.for_spec(spec):
                if not self._has_hook(plugin, VALIDATE):
                    continue
                reply, failure = yield HookCall(
                    plugin, VALIDATE, payloads.of_document(spec, enabled=enabled)
                )
                if failure and plugin.spec.on_error == FAIL:
                    reason = f"cannot be checked: the plugin {plugin.name} failed: {failure}"
                    problems.append(Problem(f"{prefix}name", reason))
                problems += [
                    Problem(
                        f"{prefix}{problem.field}",
                        problem.reason,
                        problem.hint or f"reported by the plugin {plugin.name}",
                    )
                    for problem in reply.problems
                ]
        return problems

    # ---- calls -----------------------------------------------------------------------------------

    def _has_hook(self, plugin: Plugin, *hooks: str) -> bool:
        """Return whether a plugin has one of these hooks, assuming so if its module is missing."""
        digest = plugin.spec.module
        exported = self._hooks.get(digest)
        if exported is None:
            if (exported := self.files.hooks(digest)) is None:
                return True
            self._hooks[digest] = exported
        return any(hook in exported for hook in hooks)

    def is_ready(self, digest: str) -> bool:
        """Return whether a plugin module has been compiled on this node."""
        if digest not in self._ready and self.files.description(digest) is not None:
            self._ready.add(digest)
        return digest in self._ready

    def _advance[T](
        self,
        steps: HookSequence[T],
        then: Callable[[T], None],
        instead: T,
        result: HookResult | None = None,
        again: HookCall | None = None,
    ) -> None:
        """Advance a sequence of hooks until it has to wait for a plugin or has finished.

        If that fails, `then` receives `instead`. `again` is a deferred call, which is retried once.
        """
        try:
            while True:
                hook_call = again or (next(steps) if result is None else steps.send(result))
                reason = self._unavailable_reason(hook_call.plugin)
                if not reason:
                    break
                if reason == NOT_READY and hook_call.plugin.spec.on_error == FAIL and not again:
                    put_off = partial(self._advance, steps, then, instead, again=hook_call)
                    self._deferred_calls.append(put_off)
                    return
                result, again = HookResult(error=reason), None
            call = _encode_call(hook_call)
        except StopIteration as done:
            then(done.value)
        except Exception:
            log.exception("plugin results could not be processed")
            then(instead)
        else:
            lane = self._lanes[hook_call.plugin.name in self._slow]
            lane.submit(
                call,
                lambda done: self._advance(
                    steps, then, instead, self._parse_result(hook_call, done)
                ),
            )

    def _unavailable_reason(self, plugin: Plugin) -> str:
        """Return why a plugin cannot be called now, or "" if it can."""
        if self.unavailable_reason:
            return self.unavailable_reason
        if not self.is_ready(plugin.spec.module):
            return NOT_READY
        if self.costs.is_paused(plugin.name, plugin.version):
            return "it failed repeatedly and is temporarily paused"
        return ""

    def _parse_result(self, hook_call: HookCall, done: PluginCallResult) -> HookResult:
        plugin, hook = hook_call.plugin, hook_call.hook
        if done.fault or done.took_us > SLOW_US:
            self._slow.add(plugin.name)
        else:
            self._slow.discard(plugin.name)
        if done.is_stale:
            self.files.forget(plugin.spec.module)
            self._ready.discard(plugin.spec.module)
            return HookResult(error=done.fault)
        failure, reply = done.fault, EMPTY_OUTPUT
        if not failure:
            try:
                reply = payloads.read(done.answer)
            except ValueError as error:
                failure = f"its response cannot be parsed: {error}"
        if not (failure or hook_call.is_repeat) and (reply.count or reply.gauge):
            failure = self.costs.note(plugin.name, reply.count, reply.gauge)
        if not (failure and hook_call.has_fallback):
            self.costs.add(plugin.name, plugin.version, hook, structs.replace(done, fault=failure))
        return HookResult(reply, failure)


def _edit_request(plugin: Plugin, request: Request, changes: Document) -> HookSequence[Request]:
    """Apply a plugin's changes, with header values that it computed from the body that is sent."""
    changed = payloads.with_request(request, changes)
    envelope = payloads.of_envelope(request, changed)
    if envelope is None:
        return changed
    hook_input = payloads.of_run(request.execution, request.job) | {REQUEST: envelope}
    reply, failure = yield HookCall(plugin, REQUEST, hook_input, has_fallback=True, is_repeat=True)
    if failure:
        log.warning("plugin failed on a CloudEvent envelope", plugin=plugin.name, error=failure)
    headers = {
        name: value
        for name, value in ((reply.request or {}).get("headers") or {}).items()
        # The content type is part of the envelope.
        if value and name in changes.get("headers", ()) and name.lower() != "content-type"
    }
    return payloads.with_request(changed, {"headers": headers})


def _check_response(
    plugin: Plugin, request: Request, result: AttemptResult, prefix_max: int
) -> HookSequence[AttemptResult]:
    """Call a plugin's `answer` hook with the whole response, or else with its prefix."""
    job, run = request.job, payloads.of_run(request.execution, request.job)
    whole, prefix = payloads.of_answer(job, result, prefix_max)
    is_longer = whole is not None and (whole["body"] != prefix["body"] or "output" in whole)
    call = HookCall(plugin, ANSWER, run | {ANSWER: whole}, has_fallback=is_longer)
    truncated = whole is None or len(_encode_call(call).given) > limits.PLUGIN_MESSAGE.maximum
    failure = ""
    if not truncated:
        reply, failure = yield call
        truncated = is_longer and failure not in ("", NOT_READY)
    if truncated:
        log.warning(
            "response truncated for a plugin",
            plugin=plugin.name,
            run=result.execution_id,
            error=failure,
        )
        reply, failure = yield HookCall(plugin, ANSWER, run | {ANSWER: prefix})
    if reply.answer:
        result = payloads.with_answer(job, result, reply.answer, plugin.name, truncated=truncated)
    elif failure and plugin.spec.on_error == FAIL:
        failed = payloads.ResponseVerdict(error=f"it failed: {failure}")
        return payloads.with_answer(job, result, failed, plugin.name)
    return result


def _encode_call(hook_call: HookCall) -> PluginCall:
    plugin, hook, hook_input, *_ = hook_call
    return PluginCall(
        digest=plugin.spec.module,
        hook=hook,
        given=payloads.encode({"hook": hook, "settings": plugin.spec.settings, **hook_input}),
        terms=plugin.terms,
    )
