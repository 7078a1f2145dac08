"""The fixed phrases of questions, and the parts that each stands for. The longest match wins."""

from __future__ import annotations

from typing import Final

from app.features.assistant.questions.parts import Condition, Kind, Part, literal
from engine.model.jobs.health import Health

FUNCTION_WORDS: Final = (
    r"(?:can|could|would) you|do you know"
    r"|(?:i|i'd|we) (?:want|need|would like|like) to (?:know|see)"
    r"|so far|of all time|all[ -]time|in (?:the |our )?history|on record|at all|(?:took|take) place"
    r"|at least one(?= \w+ (?:run|execution)\b| run\b)|per (?:run|execution)|(?:show|list) only"
    r"|end(?:ed|s)? (?:in|with|up)|result(?:ed|s)? in|of the time|right now|belongs?|a single"
    r"|please|tell|give|get|got|gets|find|show|list|display|see|seen|me|us|we|i|my|our|you|the|an?"
    r"|which|what(?:'?s)?|whose|that|those|these|there|it|its|they|them|their|ones|any|anything|some"
    r"|is|are|was|were|be|been|being|do|does|did|has|have|had|having|ever|also|already|currently"
    r"|in|on|at|of|for|from|with|by|during|within|over|across|among|throughout|about|as|where|to"
    r"|happen(?:ed|s)?|occur(?:red|s)?|exists?|recorded|defined|configured|need(?:ed|s)?|names?"
    r"|requir(?:e|ed|es)|use[ds]?|c[ao]mes?|came|ma[dk]es?|produced?|experienced?|hit|saw|cron"
    r"|different|distinct|unique|handled?|return(?:ed|s)?|caused|even|who (?:is|are)|actually"
)
"""Words that do not change the meaning of the parts around them."""

NOUNS: Final = {
    "job": r"(?:scheduled )?(?:jobs?|tasks?)",
    "namespace": r"namespaces?",
    "node": r"nodes?|servers?|hosts?",
    "status": r"status(?:es)?|outcomes?|results?",
    "code": r"(?:http status|status|http|response|error) codes?|http status(?:es)?",
    "trigger": r"triggers?(?: types?)?",
    "message": r"(?:error|failure) (?:messages?|reasons?|texts?|types?|causes?)|messages?|reasons?"
    r"|causes?|(?:different|distinct|unique|(?:kinds?|types?) of) errors?",
    "weekday": r"days? of (?:the )?week|weekdays?",
    "hour_of_day": r"(?:hours?|times?) of (?:the )?day",
    "hour": r"hours?",
    "day": r"days?|dates?",
    "week": r"weeks?",
    "month": r"months?",
    "year": r"years?",
    "user": r"users?",
}
"""The ways to group results, and the words for each."""


def outcome(
    column: str, sql: str, words: str, name: str = "", *, adjective: str = "", timing: str = ""
) -> Part:
    """Return a part that tests how a run went. `name` is the column that counts such runs."""
    timings = frozenset([timing] if timing else [])
    return Part(
        Kind.OUTCOME, name or column, Condition(column, sql, words, adjective, timings=timings)
    )


def _status(status: str) -> Part:
    words, adjective = {
        "success": ("that succeeded", "successful"),
        "failed": ("that failed", "failed"),
        "unknown": ("with an unknown outcome", ""),
    }.get(status, (f"that were {status}", status))
    sql = {"success": "is_success", "failed": "is_failure"}.get(status)
    sql = sql or f"status = {literal(status)}"
    return outcome("status", sql, words, status, adjective=adjective)


def _trigger(trigger: str, cause: str) -> Part:
    return outcome("trigger", f"trigger = {literal(trigger)}", f"started {cause}", trigger)


def _change(change: str) -> Part:
    condition = Condition("change", f"change = {literal(change)}", f"that {change} a job")
    return Part(Kind.CHANGE, change, condition)


def _state(state: str, sql: str, column: str = "enabled") -> Part:
    in_history = f"job_id IN (SELECT id FROM jobs WHERE {sql})"  # noqa: S608  # a constant
    for_jobs = Condition(column, sql, f"that are {state}", state)
    return Part(
        Kind.SCOPE, state, Condition(column, in_history, f"of {state} jobs", for_jobs=for_jobs)
    )


def _health(state: Health) -> Part:
    return _state(state.label, f"health = {literal(state)}", "health")


_FAILING_STATES: Final = ", ".join(literal(state) for state in Health if state.is_failing)
FAILING_JOBS: Final = _state("failing", f"health IN ({_FAILING_STATES})", "health")
MISSED_JOBS: Final = _health(Health.MISSED)
FAILED: Final = _status("failed")
CREATED: Final = _change("created")
RETRIED: Final = outcome("retried", "attempts > 1", "that were retried", adjective="retried")
RUNS: Final = Part(Kind.NOUN, "run")
STATE_CHANGES: Final = {state: _change(state) for state in ("enabled", "disabled")}
HAS_ERROR: Final = outcome("has error", "coalesce(error, '') <> ''", "with an error message")
FIRST_ATTEMPTS: Final = {
    "success": outcome(
        "status",
        "(is_success AND attempts <= 1)",
        "that succeeded on the first attempt",
        "first_attempt",
    ),
    "failed": outcome(
        "status",
        "(is_failure OR attempts > 1)",
        "whose first attempt failed",
        "first_failed",
    ),
}
"""The meaning of each status together with "on the first attempt"."""
_SUCCEEDED: Final = _status("success")
_TIMED_OUT: Final = outcome(
    "timed_out",
    # Imported runs have no attempts, so only their text shows a timeout.
    "(id IN (SELECT execution_id FROM attempts WHERE outcome = 'timeout') OR (job_version = 0"
    " AND regexp_matches(concat(error, ' ', reason), '(?i)timed?[ _]?out')))",
    "that timed out",
)
_LATE: Final = outcome(
    "late", "lateness_ms > 60000", "that started more than a minute late", timing="lateness"
)
_DURATION: Final = Part(Kind.MEASURE, "duration")
_FREQUENCY: Final = Part(Kind.MEASURE, "count")
_MOST: Final = Part(Kind.RANK, "most")
_LEAST: Final = Part(Kind.RANK, "least")
_GREATER: Final = Part(Kind.RANK, "most", unit="comparative")
_SMALLER: Final = Part(Kind.RANK, "least", unit="comparative")
_SUM: Final = Part(Kind.AGGREGATE, "total")
_RATE: Final = Part(Kind.RATE, "named")
_LAST: Final = Part(Kind.RECENCY, "last")
_MESSAGE: Final = Part(Kind.NOUN, "message")
_PER: Final = (
    r"(?:(?:grouped|broken down|split|breakdown) )?(?:per|by)"
    r"|(?:for |in |on |of )?(?:each|every)(?: single)?"
)
_OFTEN: Final = "often|frequently|frequent|commonly|common"

PHRASES: Final[dict[str, tuple[Part, ...]]] = {
    r"how many|(?:number|amount) of|counts?(?: of)?": (Part(Kind.COUNT),),
    r"how (?:often|frequently)": (Part(Kind.COUNT), RUNS),
    r"when|(?:at )?what time(?! of)": (Part(Kind.WHEN),),
    r"how (?:long|many days|many hours) (?:ago|since|has it been since)": (Part(Kind.WHEN), _LAST),
    r"why": (Part(Kind.WHY),),
    r"who": (Part(Kind.WHO),),
    # Subjects and groups
    r"(?:status|state)(?: of| is| was)?(?= (?:fail|succe|skipped|cancel))": (),
    r"(?:job )?(?:runs|executions?|invocations?)|job run|times?|occurrences?": (RUNS,),
    r"(?:run |execution )?history": (RUNS,),
    r"(?:each|every)(?: single)? (?:run|execution)": (Part(Kind.ALL), RUNS),
    r"errors?": (Part(Kind.NOUN, "error"),),
    **{pattern: (Part(Kind.NOUN, noun),) for noun, pattern in NOUNS.items()},
    **{rf"(?:{_PER}) (?:{pattern})": (Part(Kind.GROUP, noun),) for noun, pattern in NOUNS.items()},
    rf"(?:{_PER}) error": (Part(Kind.GROUP, "message"),),
    r"(?:in|on) (?:a single|a|one|the same|any) day": (Part(Kind.GROUP, "day", unit="single"),),
    r"(?<=times )a day|(?<=runs )a day": (Part(Kind.GROUP, "day"),),
    r"hourly": (Part(Kind.GROUP, "hour"),),
    r"daily|day by day|over time": (Part(Kind.GROUP, "day"),),
    r"weekly|week by week": (Part(Kind.GROUP, "week"),),
    r"monthly|month by month": (Part(Kind.GROUP, "month"),),
    r"each|respectively|separately": (Part(Kind.VERSUS),),
    r"status breakdown|breakdown of statuses": (Part(Kind.GROUP, "status"),),
    r"breakdown(?: of)?|break down|distribution of": (Part(Kind.COUNT),),
    # Jobs and their changes
    r"schedules?|cron expressions?": (Part(Kind.FIELD, "schedule"),),
    r"(?:when|how often|what time) (?:does|do)(?= \S+(?: \S+)? run\W*$)": (
        Part(Kind.FIELD, "schedule"),
    ),
    r"time ?zones?": (Part(Kind.FIELD, "timezone"),),
    r"urls?|targets?": (Part(Kind.FIELD, "url"),),
    r"descriptions?": (Part(Kind.FIELD, "description"),),
    r"(?:run |execution )?ids?": (Part(Kind.FIELD, "id"),),
    r"tags": (Part(Kind.FIELD, "tags"),),
    r"health": (Part(Kind.FIELD, "health"),),
    r"healthy": (_health(Health.HEALTHY),),
    r"unhealthy": (FAILING_JOBS,),
    r"(?:wait(?:s|ing)? for|awaiting) approval": (_health(Health.WAITING_FOR_APPROVAL),),
    r"paused?": (_health(Health.PAUSED),),
    r"disabled?|inactive|(?:switched|turned) off": (_state("disabled", "NOT enabled"),),
    r"enabled?|active|(?:switched|turned) on": (_state("enabled", "enabled"),),
    r"changed?|edited|touched|modified|updated": (Part(Kind.CHANGE),),
    r"changes|edits": (Part(Kind.CHANGE), Part(Kind.NOUN, "change")),
    r"created?|added": (CREATED,),
    r"deleted?|removed": (_change("deleted"),),
    # Outcomes
    r"run|ran|executed?|fired?|start(?:ed|s)?|triggered": (Part(Kind.RAN),),
    r"fail(?:ed|ing|s)?|broke|broken|(?:went|go|gone) wrong|errored(?: out)?|crash(?:ed)?": (
        FAILED,
    ),
    r"unsuccessful(?:ly)?": (
        outcome("status", "NOT is_success", "that did not succeed", "unsuccessful"),
    ),
    r"(?:job |run )?failures?|crashes": (FAILED, RUNS),
    r"succe(?:ed(?:ed|s|ing)?|ssful(?:ly)?)|(?:went|go) well|work(?:ed)?|pass(?:ed)?|ok(?:ay)?"
    r"|(?:complete|finish)(?:e?d|e?s)? (?:successfully|ok)"
    r"|successfully (?:complete|finish)(?:e?d)?": (_SUCCEEDED,),
    r"success(?:es)?": (_SUCCEEDED, RUNS),
    r"(?:complete|finish)(?:e?d|e?s)?": (Part(Kind.RAN),),
    r"skip(?:ped)?": (_status("skipped"),),
    r"miss(?:ed)?": (
        outcome("status", "missed > 0", "that were missed", "missed", adjective="missed"),
    ),
    r"skips": (_status("skipped"), RUNS),
    r"cancell?ed|aborted": (_status("cancelled"),),
    r"cancell?ations?": (_status("cancelled"), RUNS),
    r"unknown (?:status|outcome)|status unknown": (_status("unknown"),),
    r"tim(?:ed|es|ing|e)[ -]out": (_TIMED_OUT,),
    r"(?:(?:because of|due to) (?:an? )?)?time-?outs?(?: errors?)?": (_TIMED_OUT, RUNS),
    r"late|delayed|behind schedule": (_LATE,),
    r"late starts?": (_LATE, RUNS),
    r"on[ -]time|punctual(?:ly)?": (
        outcome(
            "late",
            "lateness_ms <= 60000",
            "that started within a minute",
            "on_time",
            timing="lateness",
        ),
    ),
    r"(?:to be )?retr(?:ied|y|ying)|tried again|(?:several|multiple) (?:attempts|tries)"
    r"|after (?:a retry|retries|retrying|being retried)|(?:on )?a retry|a second attempt": (
        RETRIED,
    ),
    r"first[ -](?:attempts?|try)": (
        outcome("retried", "attempts = 1", "with one attempt", "first_attempt"),
    ),
    r"by hand|manual(?:ly)?": (_trigger("manual", "by hand"),),
    r"scheduled(?= runs?\b| executions?\b)|by (?:the |a |their )?schedule": (
        _trigger("schedule", "by the schedule"),
    ),
    r"replayed": (_trigger("replay", "as a replay"),),
    r"replays?": (_trigger("replay", "as a replay"), RUNS),
    r"backfill(?:s|ed)?": (_trigger("backfill", "by a backfill"), RUNS),
    r"by (?:an )?events?": (_trigger("event", "by an event"),),
    # Logic
    r"not|never|no|without|zero|none of|neither|cannot|(?:did|does|do|has|have|had|was|were|is|are)"
    r"n'?t|fail(?:ed)? to(?= run\b| start\b| succeed\b)": (Part(Kind.NOT),),
    r"except(?: for)?|exclud(?:ing|e)|other than|(?:apart|aside) from|besides|ignor(?:ing|e)"
    r"|outside(?: of)?|not (?:counting|including)|leaving out": (Part(Kind.EXCEPT),),
    r"all": (Part(Kind.ALL),),
    r"always|(?:every|each)(?: single)? time|only(?: ever)?(?= \w+\W*$| \w+ runs)": (
        Part(Kind.ALWAYS),
    ),
    r"both": (Part(Kind.BOTH),),
    r"and|,|&|as well as|plus": (Part(Kind.AND),),
    r"n?or": (Part(Kind.OR),),
    r"either": (),
    r"but": (Part(Kind.BUT),),
    r"vs\.?|versus|compared? (?:to|with)|compare": (Part(Kind.VERSUS),),
    r"overall|altogether|together|combined": (Part(Kind.COMBINED),),
    # Measures
    r"how long|durations?|(?:run|running|execution|response|elapsed|processing) ?times?|latency"
    r"|took|tak(?:e|es|en|ing)|last(?:ed|ing)|time taken|length|how (?:fast|slow)": (_DURATION,),
    r"how much (?:total )?time|total time|time spent": (
        _SUM,
        _DURATION,
    ),
    r"spen[dt]s?(?: running)?|consumed?s?|to (?:run|finish|complete)": (_DURATION,),
    r"how late|lateness|(?:start |scheduling )?(?:delays?|lag)": (Part(Kind.MEASURE, "lateness"),),
    r"attempts?|tries": (Part(Kind.MEASURE, "attempts"),),
    r"failed attempts|attempts (?:that )?failed": (Part(Kind.MEASURE, "failed_attempts"),),
    r"retries": (Part(Kind.MEASURE, "retries"),),
    r"average|avg|mean": (Part(Kind.AGGREGATE, "average"),),
    r"(?:average|avg|mean) time": (Part(Kind.AGGREGATE, "average"), _DURATION),
    r"median|typical(?:ly)?|usual(?:ly)?|normally": (Part(Kind.AGGREGATE, "median"),),
    r"max(?:imum)?": (Part(Kind.AGGREGATE, "maximum"),),
    r"min(?:imum)?": (Part(Kind.AGGREGATE, "minimum"),),
    r"standard deviation|stddev": (Part(Kind.AGGREGATE, "stddev"),),
    r"total|sum|cumulative": (_SUM,),
    r"percent(?:age)?|share|fraction|proportion|%|rates?": (Part(Kind.RATE),),
    r"rate of success": (_SUCCEEDED, _RATE),
    r"rate of failures?": (FAILED, _RATE),
    r"success (?:rates?|ratio|percentage)|pass rates?|reliability|how reliable": (
        _SUCCEEDED,
        _RATE,
    ),
    r"(?:failure|fail|error) (?:rates?|ratio|percentage)": (FAILED, _RATE),
    r"time-?out rates?": (_TIMED_OUT, Part(Kind.RATE)),
    r"retry rates?": (RETRIED, Part(Kind.RATE)),
    r"skip rates?": (_status("skipped"), Part(Kind.RATE)),
    r"(?:got|gets?|gotten|getting|bec[ao]me) slower|slow(?:ed|ing)? down": (
        Part(Kind.TREND, "slower"),
    ),
    r"(?:got|gets?|gotten|getting|bec[ao]me) faster|sped up": (Part(Kind.TREND, "faster"),),
    # Rankings
    r"most|highest|largest|biggest|greatest": (_MOST,),
    r"least|fewest|lowest|smallest": (_LEAST,),
    r"more(?: often| frequently)?(?! than)": (_GREATER,),
    r"(?:slower|longer)(?! than)": (_GREATER, _DURATION),
    r"(?:less|fewer)(?: often)?(?! than)": (_SMALLER,),
    r"(?:faster|quicker)(?! than)": (_SMALLER, _DURATION),
    r"worst": (Part(Kind.RANK, "worst"),),
    r"best": (Part(Kind.RANK, "best"),),
    rf"most (?:{_OFTEN}|active)|busiest|commonest|peak(?= hour| day)": (_MOST, _FREQUENCY),
    rf"least (?:{_OFTEN}|active|busy)|quietest|rarest": (_LEAST, _FREQUENCY),
    r"most (?:common|frequent) failures?": (_MOST, _MESSAGE),
    r"(?:slowest|longest)(?:[ -]running| time)?": (_MOST, _DURATION),
    r"(?:fastest|quickest|shortest)(?:[ -]running| time)?": (_LEAST, _DURATION),
    r"longest(?= (?:\w+ )?(?:delay|lateness))": (_MOST,),
    r"most (?:total )?time": (_MOST, _SUM, _DURATION),
    r"least (?:total )?time": (_LEAST, _SUM, _DURATION),
    r"most (?:delayed|late)|(?:started|starts?) (?:the )?latest": (
        _MOST,
        Part(Kind.MEASURE, "lateness"),
    ),
    r"most (?:reliable|stable)": (_MOST, _SUCCEEDED, _RATE),
    r"least (?:reliable|stable)|most unreliable": (_LEAST, _SUCCEEDED, _RATE),
    r"top": (Part(Kind.TOP, "most"),),
    r"(?:sort|order|rank)(?:ed)? by|rank(?:ing)?|sort": (Part(Kind.TOP, "sorted"),),
    r"bottom": (Part(Kind.TOP, "least"),),
    r"last|latest|newest|(?:most )?recent|most recently|(?:last|most recent) time(?![ -]out)": (
        _LAST,
    ),
    r"first(?: time(?![ -]out))?|earliest|oldest": (Part(Kind.RECENCY, "first"),),
}
"""Patterns in lower case, and the parts that each stands for."""

COMMAND: Final = (
    r"^(?:please |(?:can|could) you )*(?:run|call|ping|move|change|set|make|(?:re)?schedule|create"
    r"|add|delete|remove|disable|enable|pause|resume|stop|start|execute|trigger|cancel|skip|retry"
    r"|replay|backfill) (?!(?:counts?|rates?|history|times?|durations?|delays?|failures)\b)"
)
"""Pattern for the start of an instruction. "Disable all jobs" must not list the disabled ones."""

REFUSALS: Final = {
    f"{COMMAND}.*": "this is an instruction, not a question; questions cannot change anything",
    r"next|upcoming|tomorrow|will|due(?! to)": (
        "questions can only be about the past; to see when a job runs next, "
        "use: chronosctl job next JOB"
    ),
    r"(?:currently |still )running|running(?: right)? now|in progress": (
        "the history has only finished runs; to see the others, use: chronosctl search running now"
    ),
    r"how long (?:has|have) (?:\S+ ){1,2}been": 'ask instead "when did it last succeed?"',
    r"(?:not|never|\w+n't) (?:complete|finish)(?:e?d)?(?! successfully)": (
        'do you mean "did not succeed" or "did not run"?'
    ),
    r"recently|lately": 'which period do you mean? Write, for example, "in the last 7 days"',
    r"slow|long|fast": 'what is the limit? Write, for example, "longer than 5 minutes"',
    r"(?:start|beg[aiu]n)(?:ed)? (?:failing|to fail)": (
        'do you mean the first failure? Write, for example, "first fail this week"'
    ),
}
"""Patterns that cannot be answered, and the message for each."""

OBSTACLES: Final = {
    r"flak(?:y|iest)": 'flakiness is not measured; ask for "flapping jobs" or "most retries"',
    r"(?:how much .*)?costs?": "questions do not cover costs; use: chronosctl insight cost",
    r"per (\w+)": 'results cannot be grouped by "{}"; write, for example, "per namespace"',
}
"""Messages that replace the one about an unknown word. A language model may still answer."""
