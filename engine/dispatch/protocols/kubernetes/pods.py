"""Summarizes a pod's status: which log to show, why it failed or why it is pending."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from engine.model.targets.kubernetes import HOLDER, Json

UNINFORMATIVE_REASONS: Final = (
    None,
    "",
    "Error",
    "Completed",
    "ContainerCreating",
    "PodInitializing",
)
"""Status reasons that are too generic to include in an error message."""
PERMANENT_REASONS: Final = ("InvalidImageName", "ErrImageNeverPull")
DEFAULT: Final = "kubectl.kubernetes.io/default-container"
MESSAGE_CHARS_MAX: Final = 500
TERMINATION_MESSAGE_BYTES: Final = 4096
"""Kubernetes keeps this much of the end of a container's termination message."""
_VALUES: Final = re.compile(r"(?:.*\n)?[\w.-]+ ?=")
"""Matches a message of values, whose first line may have been cut."""


class Log(NamedTuple):
    """Identifies a log. A container has a new one each time it starts."""

    pod: str
    container: str
    start: int


class Pod(NamedTuple):
    """The summary of a pod. Each text is empty if it does not apply.

    Attributes:
        logs: the log of the main container once it has started, and of any other that failed.
        error: why the pod failed, or its eviction whatever its exit status.
        waits_for: what keeps the pod from running or ending.
        fatal_error: why the pod can never run.
        is_terminated: whether its deletion was requested, which may be why it ended.
        values: the `name=value` lines in the main container's termination message.
        running: the names of its running containers.
        exits: the name and the exit status of each container that has ended.
    """

    name: str
    created: str
    is_active: bool
    logs: tuple[Log, ...] = ()
    exit_status: int = 0
    error: str = ""
    waits_for: str = ""
    fatal_error: str = ""
    is_evicted: bool = False
    is_terminated: bool = False
    is_deleted: bool = False
    values: str = ""
    running: frozenset[str] = frozenset()
    exits: tuple[tuple[str, int], ...] = ()

    def deleted(self) -> Pod:
        """Return the summary of this pod after its deletion."""
        error = self.error or ("the pod was deleted" if self.is_active else "")
        return self._replace(is_active=False, is_deleted=True, error=error)


def pod_of(resource: Json, first: str) -> Pod:
    """Summarize a pod. `first` names the first container of its template, before any injection."""
    metadata, status = resource["metadata"], resource.get("status", {})
    main, phase = (metadata.get("annotations") or {}).get(DEFAULT) or first, status.get("phase")
    pod = Pod(metadata["name"], metadata["creationTimestamp"], phase not in ("Succeeded", "Failed"))
    # Kubernetes terminates sidecars at the end, and ignores their exit status.
    initial = resource["spec"].get("initContainers") or ()
    sidecars = {entry["name"] for entry in initial if entry.get("restartPolicy") == "Always"}
    containers = [*status.get("containerStatuses", ()), *status.get("initContainerStatuses", ())]
    for entry in sorted(containers, key=lambda entry: entry["name"] != main):
        may_fail = phase != "Succeeded" and entry["name"] not in sidecars
        pod = _with_container(pod, entry, is_main=entry["name"] == main, may_fail=may_fail)
    states = {entry["name"]: entry.get("state", {}) for entry in containers}
    running = pod.running - sidecars - {HOLDER}
    if running and "terminated" in states.get(main, ()):
        pod = pod._replace(waits_for=f"{main} has exited, but {min(running)} is still running")
    return _with_conditions(pod._replace(is_terminated="deletionTimestamp" in metadata), status)


def _with_container(pod: Pod, entry: Json, *, is_main: bool, may_fail: bool) -> Pod:
    state, name = entry.get("state", {}), entry["name"]
    # A container that is being restarted has its last exit in `lastState`.
    ended = state.get("terminated") or entry.get("lastState", {}).get("terminated", {})
    code = ended.get("exitCode", 0) if may_fail else 0
    if "running" in state:
        pod = pod._replace(running=pod.running | {name})
    elif "terminated" in state:
        pod = pod._replace(exits=(*pod.exits, (name, ended.get("exitCode", 0))))
    # The log of another container than the main one is read only if that container has failed.
    if (is_main or code) and (ended or "running" in state):
        pod = pod._replace(logs=(*pod.logs, Log(pod.name, name, entry["restartCount"])))
    # The termination message holds the values that the run reported, and is not an error.
    if is_main and _VALUES.match(message := ended.get("message") or ""):
        pod, ended = pod._replace(values=message), ended | {"message": ""}
    if code and not pod.error:
        error = describe_condition(ended, f"exit status {code}")
        pod = pod._replace(exit_status=code, error=error if is_main else f"{name}: {error}")
    if reason := describe_condition(waiting := state.get("waiting", {})):
        # Some reasons for waiting never pass, so the attempt fails instead of timing out.
        fatal = reason if waiting.get("reason") in PERMANENT_REASONS else pod.fatal_error
        pod = pod._replace(waits_for=reason, fatal_error=fatal)
    return pod


def _with_conditions(pod: Pod, status: Json) -> Pod:
    """Add why a pod is unschedulable or was evicted, which explains its containers' states."""
    cause = describe_condition(status) if status.get("phase") == "Failed" else ""
    for entry in status.get("conditions") or ():
        if (entry["type"], entry["status"]) == ("PodScheduled", "False"):
            pod = pod._replace(waits_for=describe_condition(entry))
        elif (entry["type"], entry["status"]) == ("DisruptionTarget", "True"):
            pod = pod._replace(is_evicted=True)
            cause = cause or describe_condition(entry, "the pod was evicted")
    return pod._replace(error="; ".join(filter(None, (cause, pod.error))))


def describe_condition(status: Json, first: str = "") -> str:
    """Format a Kubernetes status's reason and message on one line, after `first`.

    >>> describe_condition({"reason": "OOMKilled"}, "exit status 137")
    'exit status 137, OOMKilled'
    >>> describe_condition({"message": "it is gone"})
    'it is gone'
    """
    reason = "" if status.get("reason") in UNINFORMATIVE_REASONS else str(status["reason"])
    message = " ".join(str(status.get("message") or "").split())[:MESSAGE_CHARS_MAX]
    return ": ".join(filter(None, [", ".join(filter(None, [first, reason])), message]))
