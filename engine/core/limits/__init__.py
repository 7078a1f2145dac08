"""The table of limits. The code enforces them from here, and `docs/reference/limits.md` lists them.

A limit is an amount at which input is refused or work fails. Sizes of batches and caches, and how
much of a list is shown, are not limits. Neither are the rules of other systems, such as the length
of an MQTT topic.

The state machine enforces the limits of namespaces and of the cluster. Changing one of those
changes how the log is replayed, and so needs a new log level.
"""

from __future__ import annotations

from typing import Final

from engine.core.limits.limit import BYTES, CHARACTERS, MIB, MICROSECONDS, Limit, Scope

_RUN, _NAMESPACE = Scope.RUN, Scope.NAMESPACE

# Expressions

EXPRESSION_LENGTH: Final = Limit(
    10_000, CHARACTERS, "an expression", Scope.DOCUMENT, "split it over several steps or triggers"
)
EXPRESSION_MEMORY: Final = Limit(
    128 * MIB, BYTES, "the memory of one evaluation", _RUN, "process less data", code=""
)
EXPRESSION_TIME: Final = Limit(
    1_000_000, MICROSECONDS, "the CPU time of one evaluation", _RUN, "process less data", code=""
)
EXPRESSION_RESULT: Final = Limit(
    4 * MIB, BYTES, "a computed value", _RUN, "select only the fields that you need", code=""
)

# Namespaces

_EVENTS_HINT: Final = "resume or delete the jobs that the events wait for, or group the events"
WAITING_EVENT_RUNS: Final = Limit(
    20_000, "runs", "events that wait to start a run", _NAMESPACE, _EVENTS_HINT, "RATE_LIMITED"
)
WAITING_EVENT_BYTES: Final = Limit(
    64 * MIB, BYTES, "events that wait to start a run", _NAMESPACE, _EVENTS_HINT, "RATE_LIMITED"
)
RESOURCES: Final = Limit(
    10_000, "resources", "a namespace", _NAMESPACE, "delete some of them", "CONFLICT"
)
PAUSES: Final = Limit(1_000, "pauses", "a namespace", _NAMESPACE, "end some of them", "CONFLICT")
BACKFILLS: Final = Limit(
    100, "running backfills", "a namespace", _NAMESPACE, "wait for one, or cancel one", "CONFLICT"
)
REDRIVES: Final = Limit(
    20, "running redrives", "a namespace", _NAMESPACE, "wait for one, or cancel one", "CONFLICT"
)
TEMPLATES: Final = Limit(200, "templates", "a namespace", _NAMESPACE, "withdraw one", "CONFLICT")
WORKERS: Final = Limit(
    10_000, "workers", "a namespace", _NAMESPACE, "delete those that are gone", "CONFLICT"
)
STREAMED_EXPORTS: Final = Limit(
    2, "streamed exports", "a namespace on one node", _NAMESPACE, "wait for one", "RATE_LIMITED"
)
