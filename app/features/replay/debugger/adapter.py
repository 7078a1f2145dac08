"""A debug adapter that serves an editor's requests from the recording of a run.

Nothing is executed. Stepping forward or backward only selects another recorded step, so every
request is answered immediately. See https://microsoft.github.io/debug-adapter-protocol
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

import msgspec

from analytics.replay.expression import parse
from analytics.replay.frames import variables_of
from analytics.replay.state import Step
from analytics.replay.step_names import COMMAND_METHOD
from analytics.replay.view import ReplayView
from app.client.api import ApiClient
from app.features.replay.debugger import dap_arguments
from app.features.replay.debugger.job_text import JobText
from app.features.replay.debugger.loading import load
from app.features.replay.debugger.stops import DEFAULTS, FILTERS, BreakpointSet, Hit
from app.features.replay.debugger.trail import Trail
from app.features.replay.debugger.values import VariableTree, format_variable
from app.features.replay.debugger.wire import Json
from app.sdk.chronos_client.errors import ChronosError as ClientError
from engine.core.errors import ChronosError

Connect = Callable[[str], ApiClient]
"""Factory for an API client of the node at a URL. An empty URL means the default node."""
STEP_BITS: Final = 17
"""Low bits of a frame ID that hold the step number. A recording has up to 100,000 steps."""
CAPABILITIES: Final = {
    "supportsConfigurationDoneRequest": True,
    "supportsStepBack": True,
    "supportsFunctionBreakpoints": True,
    "supportsConditionalBreakpoints": True,
    "supportsEvaluateForHovers": True,
    "supportsClipboardContext": True,
    "supportsExceptionInfoRequest": True,
    "supportsRestartRequest": True,
    "supportsRestartFrame": True,
    "supportsGotoTargetsRequest": True,
    "supportsLoadedSourcesRequest": True,
    "supportsDelayedStackTraceLoading": True,
    "supportsTerminateRequest": True,
    "exceptionBreakpointFilters": [
        {"filter": name, "label": label, "description": about, "default": name in DEFAULTS}
        for name, (label, _, about) in FILTERS.items()
    ],
}


class RequestRefused(ChronosError):
    """Raised when a debugger request cannot be carried out. The message gives the reason."""


class _Handler(NamedTuple):
    kind: type[dap_arguments.DapArguments]
    run: Callable[[Adapter, Any], Json | None]


_HANDLERS: Final[dict[str, _Handler]] = {}
type Handle[A] = Callable[[Adapter, A], Json | None]


def _handles[A: dap_arguments.DapArguments](
    command: str, kind: type[A]
) -> Callable[[Handle[A]], Handle[A]]:
    """Register the handler for a debugger request. Its return value is the response body."""

    def keep(run: Handle[A]) -> Handle[A]:
        _HANDLERS[command] = _Handler(kind, run)
        return run

    return keep


class Adapter:
    """The state of one editor's debugging session.

    Args:
        connect: creates a client for the REST API.
    """

    def __init__(self, connect: Connect):
        self.is_over = False
        self._connect = connect
        self._editor = dap_arguments.InitializeArguments()
        self._launch = dap_arguments.LaunchArguments()
        self._opened: Trail | None = None
        self._position = 0
        self._stops = BreakpointSet()
        self._values = VariableTree()
        self._events: list[Json] = []

    def take(self, message: Json) -> Iterator[Json]:
        """Handle a message, yielding its response and then any events, all without `seq`."""
        if message.get("type") != "request":
            return
        command, body = str(message.get("command")), None
        response = {"type": "response", "request_seq": message.get("seq"), "command": command}
        try:
            handler = _HANDLERS.get(command)
            if handler is None:
                raise RequestRefused(f"the debugger command {command[:40]!r} is not supported")
            arguments = msgspec.convert(message.get("arguments") or {}, handler.kind)
            body = handler.run(self, arguments)
        except (ChronosError, ClientError, msgspec.ValidationError, UnicodeError) as error:
            detail = {"id": 1, "format": "{why}", "variables": {"why": str(error)}}
            yield {**response, "success": False, "message": str(error), "body": {"error": detail}}
        else:
            yield {**response, "success": True, **({} if body is None else {"body": body})}
        yield from self._events
        self._events.clear()

    def _emit(self, event: str, **body: Any) -> None:
        self._events.append({"type": "event", "event": event, "body": body})

    @property
    def _trail(self) -> Trail:
        if self._opened is None:
            raise RequestRefused("no run is open in the debugger; launch one first")
        return self._opened

    # ---- starting and ending a session ----------------------------------------------------------

    @_handles("initialize", dap_arguments.InitializeArguments)
    def _initialize(self, editor: dap_arguments.InitializeArguments) -> Json:
        self._editor = editor
        self._values.names_types = editor.supports_variable_type
        return CAPABILITIES

    @_handles("attach", dap_arguments.LaunchArguments)
    @_handles("launch", dap_arguments.LaunchArguments)
    def _start(self, wanted: dap_arguments.LaunchArguments) -> None:
        self._launch = wanted
        self._open()
        self._emit("initialized")

    @_handles("configurationDone", dap_arguments.NoArguments)
    def _begin(self, _: dap_arguments.NoArguments) -> None:
        if self._launch.stop_on_entry:
            self._stop_at(0, "entry")
        else:
            self._move_to_hit(self._stops.after(-1))

    @_handles("restart", dap_arguments.RestartArguments)
    def _restart(self, again: dap_arguments.RestartArguments) -> None:
        """Reload the run, which may have progressed if it was still running."""
        if again.arguments:
            self._launch = msgspec.convert(again.arguments, dap_arguments.LaunchArguments)
        self._open()
        self._stops.recompute(self._trail)
        self._begin(dap_arguments.NoArguments())

    def _open(self) -> None:
        client = self._connect(self._launch.url)
        try:
            self._opened = load(client, self._launch)
        finally:
            client.close()
        for thread in self._opened.threads:
            facts = thread.recording.execution
            steps = f"{len(thread.recording)} steps"
            self._emit(
                "output",
                category="console",
                output=f"{thread.name} {facts['id']}: {facts['status']}, {steps}\n",
            )

    @_handles("terminate", dap_arguments.NoArguments)
    def _terminate(self, _: dap_arguments.NoArguments) -> None:
        self._emit("terminated")

    @_handles("disconnect", dap_arguments.NoArguments)
    def _disconnect(self, _: dap_arguments.NoArguments) -> None:
        self.is_over = True

    # ---- job documents and their breakpoints ----------------------------------------------------

    @_handles("loadedSources", dap_arguments.NoArguments)
    def _sources(self, _: dap_arguments.NoArguments) -> Json:
        return {"sources": [self._source(document) for document in self._trail.documents]}

    @_handles("source", dap_arguments.SourceArguments)
    def _text(self, wanted: dap_arguments.SourceArguments) -> Json:
        number = wanted.source_reference or wanted.source.source_reference
        document = self._document(dap_arguments.Source(wanted.source.path, source_reference=number))
        if document is None:
            raise RequestRefused("the requested source document is not part of this recorded run")
        return {"content": document.text}

    @_handles("setBreakpoints", dap_arguments.SetBreakpointsArguments)
    def _set_lines(self, wanted: dap_arguments.SetBreakpointsArguments) -> Json:
        lines = wanted.breakpoints or []
        document = self._document(wanted.source)
        if document is None:
            reason = "set breakpoints in the job's document, which opens automatically"
            return {"breakpoints": [{"verified": False, "message": reason} for _ in lines]}
        shift = self._first_line - 1
        shifted = [
            dap_arguments.LineBreakpoint(line.line - shift, line.condition) for line in lines
        ]
        results = self._stops.on_lines(self._trail, document, shifted)
        source = self._source(document)
        return {
            "breakpoints": [
                result | {"line": result["line"] + shift, "source": source} for result in results
            ]
        }

    @_handles("setFunctionBreakpoints", dap_arguments.NamedBreakpointsArguments)
    def _set_names(self, wanted: dap_arguments.NamedBreakpointsArguments) -> Json:
        return {"breakpoints": [*self._stops.on_steps(self._trail, wanted.breakpoints)]}

    @_handles("setExceptionBreakpoints", dap_arguments.ExceptionFilterArguments)
    def _set_filters(self, wanted: dap_arguments.ExceptionFilterArguments) -> None:
        self._stops.on_failures(self._trail, wanted.filters)

    @property
    def _first_line(self) -> int:
        return int(self._editor.lines_start_at1)

    def _document(self, source: dap_arguments.Source) -> JobText | None:
        """Return the job document that an editor refers to.

        The path takes precedence, because a reference number may come from an earlier session.
        """
        documents = self._trail.documents
        if source.path:
            return next(
                (document for document in documents if source.path.endswith(document.path)), None
            )
        number = source.source_reference or 0
        return documents[number - 1] if 0 < number <= len(documents) else None

    def _source(self, document: JobText) -> Json:
        name, number = document.path.rpartition("/")[2], self._trail.documents.index(document) + 1
        return {"name": name, "path": document.path, "sourceReference": number}

    # ---- stepping -------------------------------------------------------------------------------

    @_handles("continue", dap_arguments.ThreadArguments)
    def _continue(self, _: dap_arguments.ThreadArguments) -> Json:
        if self._position == len(self._trail) - 1:
            failed = any(
                thread.recording.execution["status"] == "failed" for thread in self._trail.threads
            )
            self._emit("exited", exitCode=int(failed))
            self._emit("terminated")
        else:
            self._move_to_hit(self._stops.after(self._position))
        return {"allThreadsContinued": True}

    @_handles("reverseContinue", dap_arguments.ThreadArguments)
    def _reverse(self, _: dap_arguments.ThreadArguments) -> None:
        self._move_to_hit(self._stops.before(self._position), is_back=True)

    @_handles("next", dap_arguments.ThreadArguments)
    def _next(self, wanted: dap_arguments.ThreadArguments) -> None:
        self._stop_at(self._trail.next(self._thread(wanted), self._position))

    @_handles("stepIn", dap_arguments.ThreadArguments)
    def _step_in(self, _: dap_arguments.ThreadArguments) -> None:
        """Move to the next step of any thread, which in a workflow may belong to another job."""
        self._stop_at(min(self._position + 1, len(self._trail) - 1))

    @_handles("stepOut", dap_arguments.ThreadArguments)
    def _step_out(self, wanted: dap_arguments.ThreadArguments) -> None:
        self._stop_at(self._trail.after_attempt(self._thread(wanted), self._position))

    @_handles("stepBack", dap_arguments.ThreadArguments)
    def _step_back(self, wanted: dap_arguments.ThreadArguments) -> None:
        self._stop_at(self._trail.before(self._thread(wanted), self._position))

    @_handles("pause", dap_arguments.ThreadArguments)
    def _pause(self, _: dap_arguments.ThreadArguments) -> None:
        self._stop_at(self._position, "pause")

    @_handles("restartFrame", dap_arguments.FrameArguments)
    def _back_to(self, wanted: dap_arguments.FrameArguments) -> None:
        """Go back to the step at which a stack frame was on top."""
        thread, step = self._frame(wanted.frame_id)
        self._stop_at(self._trail.position_of(thread, step), "restart")

    @_handles("gotoTargets", dap_arguments.GotoTargetsArguments)
    def _targets(self, wanted: dap_arguments.GotoTargetsArguments) -> Json:
        document = self._document(wanted.source)
        line = wanted.line - self._first_line + 1
        positions = self._trail.matching_positions((), document, line) if document else []
        return {
            "targets": [
                {"id": position, "label": self._name(*self._step_at(position)), "line": wanted.line}
                for position in positions
            ]
        }

    @_handles("goto", dap_arguments.GotoArguments)
    def _goto(self, wanted: dap_arguments.GotoArguments) -> None:
        if not 0 <= wanted.target_id < len(self._trail):
            raise RequestRefused("the step to jump to does not exist in the recorded run")
        self._stop_at(wanted.target_id, "goto")

    def _move_to_hit(self, hit: Hit | None, *, is_back: bool = False) -> None:
        """Move to a breakpoint hit or, if there is none, to the start or end of the run."""
        if hit is not None:
            self._stop_at(hit.position, hit.reason, hitBreakpointIds=[*hit.numbers])
        elif is_back:
            self._stop_at(0, "entry", description="The run began here")
        else:
            self._stop_at(len(self._trail) - 1, "pause", description="The run ended here")

    def _stop_at(self, position: int, reason: str = "step", **extra: Any) -> None:
        self._position = position
        self._values.forget()
        thread, step = self._step_at(position)
        if reason == "exception":
            extra["text"] = self._name(thread, step)
        self._emit("stopped", reason=reason, threadId=thread + 1, allThreadsStopped=True, **extra)

    def _step_at(self, position: int) -> tuple[int, int]:
        """Return the thread and step number at a position in the timeline."""
        moment = self._trail.moments[position]
        return moment.thread, moment.step + 1

    # ---- inspecting -----------------------------------------------------------------------------

    @_handles("threads", dap_arguments.NoArguments)
    def _threads(self, _: dap_arguments.NoArguments) -> Json:
        """List the threads that have started by the current position."""
        trail = self._trail
        return {
            "threads": [
                {"id": number + 1, "name": thread.name}
                for number, thread in enumerate(trail.threads)
                if trail.steps_taken(number, self._position)
            ]
        }

    @_handles("stackTrace", dap_arguments.ThreadArguments)
    def _frames(self, wanted: dap_arguments.ThreadArguments) -> Json:
        """Return a thread's steps so far as stack frames, with the latest on top."""
        thread = self._thread(wanted)
        run, step_count = (
            self._trail.threads[thread],
            self._trail.steps_taken(thread, self._position),
        )
        first = max(step_count - wanted.start_frame, 0)
        last = max(first - wanted.levels, 0) if wanted.levels else 0
        frames = []
        for step in reversed(run.recording.steps[last:first]):
            document, line = run.location(step)
            frames.append(
                {
                    "id": thread << STEP_BITS | step.number,
                    "name": self._name(thread, step.number),
                    "source": self._source(document),
                    "line": line + self._first_line - 1,
                    "column": int(self._editor.columns_start_at1),
                    "canRestart": True,
                }
            )
        return {"stackFrames": frames, "totalFrames": step_count}

    @_handles("scopes", dap_arguments.FrameArguments)
    def _scopes(self, wanted: dap_arguments.FrameArguments) -> Json:
        return {"scopes": [*self._values.scopes(self._view(wanted.frame_id))]}

    @_handles("variables", dap_arguments.VariablesArguments)
    def _variables(self, wanted: dap_arguments.VariablesArguments) -> Json:
        try:
            variables = self._values.children(
                wanted.variables_reference, wanted.filter, wanted.start, wanted.count
            )
        except LookupError:
            raise RequestRefused(
                "this variable is no longer available, because the debugger has moved to "
                "another step"
            ) from None
        return {"variables": variables}

    @_handles("evaluate", dap_arguments.EvaluateArguments)
    def _evaluate(self, wanted: dap_arguments.EvaluateArguments) -> Json:
        view, path = self._view(wanted.frame_id), wanted.expression.strip()
        if wanted.context == "hover":
            path = _hover_expression(path, view)
        value = parse(path).value(view)
        return self._values.result(value, path, is_whole=wanted.context == "clipboard")

    @_handles("exceptionInfo", dap_arguments.ThreadArguments)
    def _exception(self, _: dap_arguments.ThreadArguments) -> Json:
        thread, step = self._step_at(self._position)
        view = self._view(None)
        reason = str(
            (view.step and view.step.error) or view.state.error or self._name(thread, step)
        )
        body = (view.response or {}).get("body") or ""
        return {
            "exceptionId": reason,
            "description": str(body) or reason,
            "breakMode": "always",
        }

    def _view(self, frame: int | None) -> ReplayView:
        thread, step = self._step_at(self._position) if frame is None else self._frame(frame)
        return ReplayView.at(self._trail.threads[thread].recording, step)

    def _frame(self, number: int) -> tuple[int, int]:
        """Decode a frame ID into its thread and step number."""
        thread, step = number >> STEP_BITS, number & (1 << STEP_BITS) - 1
        threads = self._trail.threads
        if not (0 <= thread < len(threads) and 0 < step <= len(threads[thread].recording)):
            raise RequestRefused("the stack frame ID does not refer to a step of the recorded run")
        return thread, step

    def _thread(self, request: dap_arguments.ThreadArguments) -> int:
        if not 0 < request.thread_id <= len(self._trail.threads):
            raise RequestRefused("the thread ID does not exist in this debug session")
        return request.thread_id - 1

    def _name(self, thread: int, number: int) -> str:
        recording = self._trail.threads[thread].recording
        step = recording.steps[number - 1]
        tries = f"#{step.attempt} " if recording.steps[-1].attempt > 1 else ""
        return f"{tries}{_step_label(step)}"


def _hover_expression(word: str, view: ReplayView) -> str:
    """Map a word in a job document to a debugger expression: `url` to the request's URL."""
    if word in (variables_of(view.step) or {}):
        return f"variables.{word}"
    for name, message in (("request", view.request), ("response", view.response)):
        if word in (message or {}):
            return f"state.{name}.{word}"
    return word


def _step_label(step: Step) -> str:
    """Return a short label for a recorded step."""
    detail = step.detail
    match step.kind:
        case "request" if detail.get("method") == COMMAND_METHOD:
            summary = str(detail.get("body", "")).partition("\n")[0]
        case "request":
            summary = f"{detail.get('method', '')} {detail.get('url', '')}"
        case "response" if "exit_status" in detail:
            summary = f"exit status {detail['exit_status']}"
        case "response":
            summary = format_variable(detail.get("status"))
        case "error":
            summary = step.error or ""
        case "file":
            summary = str(detail.get("name", ""))
        case "frame":
            summary = str(detail.get("function", ""))
        case "retry":
            summary = f"in {detail.get('wait_ms')} ms"
        case "schedule":
            summary = str(detail.get("trigger", ""))
        case _:
            summary = ""
    return f"{step.kind} {summary}".strip()
