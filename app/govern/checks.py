"""Checks of the cluster as it is: each says whether something holds, and by which evidence.

A control of a framework (`data/compliance/*.yaml`) names checks by their function. A further check
is one more function here.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from datetime import timedelta
from typing import Any, Final, NamedTuple, TypeVar

from app.audit.status import audit_status
from app.config import is_loopback
from app.gate.resources import sealed_connection
from app.services import Services
from engine.core.clock import to_datetime
from engine.core.hosts import is_this_machine
from engine.guard.need import Need
from engine.model.connection import connection_of
from engine.model.incident import AlertKind
from engine.model.job import Document, Job, JobSpec
from engine.model.kinds.attestation import AttestationSpec, Deed
from engine.model.kinds.channel import EVERYBODYS
from engine.model.kinds.policy import Action, PolicySpec
from engine.model.kinds.rule import RuleSpec
from engine.model.references import with_names_in
from engine.model.resource import CONNECTION
from engine.model.targets import PROTOCOLS
from engine.model.targets.server import Server

SHOWN_MAX: Final = 5
FOREVER_DAYS: Final = 1 << 20


class Verdict(NamedTuple):
    """Whether a check holds, None where nothing here can tell, and why."""

    holds: bool | None
    evidence: str


class Check(NamedTuple):
    """A check by its name; `mend` says how to make it hold."""

    name: str
    mend: str
    judge: Callable[..., Verdict]


F = TypeVar("F", bound=Callable[..., Verdict])
CHECKS: Final[dict[str, Check]] = {}
_READ: Final[list[tuple[Sequence[Job], Verdict]]] = []
"""What the texts of the latest jobs say: to read 100,000 takes seconds, and few change."""


def check(mend: str) -> Callable[[F], F]:
    """Declare a check."""

    def keep(function: F) -> F:
        CHECKS[function.__name__] = Check(function.__name__, mend, function)
        return function

    return keep


@check("set auth.type: api_key, and give people accounts or an identity provider")
def login(services: Services) -> Verdict:
    """Whoever calls shows who it is."""
    kind = services.config.auth.type
    return Verdict(kind != "none", f"auth.type is {kind}")


@check("give people and programs keys of their own, and take auth.keys out of the settings")
def named_callers(services: Services) -> Verdict:
    """No key in the settings, with every right and shared by whoever reads them."""
    keys = [key.name for key in services.config.auth.keys]
    return Verdict(not keys, f"keys in the settings: {_some(keys)}")


@check("take the role admin from who does not need it each day")
def few_administrators(services: Services, most: int = 5) -> Verdict:
    """Few people may do everything."""
    names = services.callers.directory.who_can(Need("admin:roles"))
    return Verdict(1 <= len(names) <= most, f"administrators: {_some(names)}; at most {most}")


@check("take the permission command:run from who does not need it")
def few_run_commands(services: Services, most: int = 5) -> Verdict:
    """Few people may have the nodes run commands of theirs."""
    dispatcher = services.config.dispatcher
    modes = [*dispatcher.commands.modes, *(["container"] if dispatcher.containers.socket else [])]
    if not modes:
        return Verdict(True, "this node runs no commands")
    directory = services.callers.directory
    names = [one for one in directory.users if directory.access(one).where("command:run")]
    said = f"it runs commands ({', '.join(modes)}) that these may write: {_some(names)}"
    return Verdict(len(names) <= most, f"{said}; at most {most}")


@check("give each key an expires_at, and rotate it before")
def keys_expire(services: Services, days: int = 365) -> Verdict:
    """Every key of the cluster ends."""
    last = to_datetime(services.clock.now_us() + days * 86_400_000_000).isoformat()
    keys = {known.name: known.spec for known in services.callers.directory.keys.values()}
    endless = [name for name, one in keys.items() if not one.expires_at or one.expires_at > last]
    return Verdict(not endless, f"keys without an end within {days} days: {_some(endless)}")


@check("write not_own: [job:enable] into the roles of those who write jobs")
def four_eyes(services: Services) -> Verdict:
    """Who wrote a job last cannot enable it; administrators aside."""
    directory = services.callers.directory
    alone = []
    for name in directory.users:
        access = directory.access(name)
        writes = access.where("job:create").and_also(access.where("job:update"))
        both = writes.within(access.where("job:enable", own=True))
        if both and not access.where("admin:roles").is_everywhere:
            alone.append(name)
    if not directory.users:
        return Verdict(None, "the cluster knows no people")
    return Verdict(not alone, f"people who enable what they wrote: {_some(alone)}")


@check("set cluster.raft.secret on every node")
def sealed_log(services: Services) -> Verdict:
    """Nodes speak to each other encrypted."""
    raft = services.config.cluster.raft
    if not raft.peers:
        return Verdict(True, "one node, which speaks to no other")
    said = "is set" if raft.secret else "is not set"
    return Verdict(bool(raft.secret), f"cluster.raft.secret {said}")


@check("chronosctl secret move keeps them apart")
def secrets_apart(services: Services) -> Verdict:
    """No secret stands in the text of a job."""
    jobs = services.view.jobs()
    for read, verdict in (*_READ,):
        if read is jobs:
            return verdict
    found = [
        f"{job.namespace}/{job.name}"
        for job in jobs
        if with_names_in(job.spec, lambda _name, _value: "") is not job.spec
    ]
    verdict = Verdict(not found, f"jobs with secrets in their text: {_some(found)}")
    _READ[:] = [(jobs, verdict)]
    return verdict


@check("reach targets by TLS, such as https://, amqps:// or ?sslmode=require of a database")
def encrypted_targets(services: Services) -> Verdict:
    """Enabled jobs send nothing unencrypted beyond their own machine."""
    found = [
        f"{job.namespace}/{job.name}"
        for job in services.view.jobs()
        if job.enabled and _sends_in_the_clear(services, job.spec)
    ]
    return Verdict(not found, f"enabled jobs that reach others unencrypted: {_some(found)}")


def _sends_in_the_clear(services: Services, spec: JobSpec) -> bool:
    """Whether somebody between this machine and its target can read what a job sends."""
    options = PROTOCOLS.get(spec.target.protocol) if spec.target else None
    speaks = options if options and issubclass(options, Server) else None
    if spec.connection:
        known = services.view.resource(f"{CONNECTION}/{spec.connection}")
        if known is None:
            return False
        server = sealed_connection(known)
        if _is_open(server.token_url):
            return True
    elif spec.target and speaks:
        server = connection_of(spec.target.options["url"])
    else:
        return _is_open(spec.url)
    if all(is_this_machine(f"//{place}") for place in server.hosts(1)):
        return False
    return not speaks.is_encrypted(server) if speaks else server.scheme == "http"


def _is_open(url: str) -> bool:
    """Whether HTTP goes there unencrypted, and beyond this machine."""
    return url.lower().startswith("http://") and not is_this_machine(url)


@check("raise history.retention.keep, or leave it out to keep all")
def history_kept(services: Services, days: int) -> Verdict:
    """Runs are kept long enough."""
    least = min(_kept_days(services))
    said = "for ever" if least == FOREVER_DAYS else f"{least} days at least"
    evidence = f"runs are kept {said}; {days} days are asked"
    bounded = services.view.history_quotas()
    if least >= days and bounded:
        return Verdict(None, f"{evidence}; a quota may end them sooner in: {_some(bounded)}")
    return Verdict(least >= days, evidence)


@check("set history.retention.keep")
def history_ends(services: Services) -> Verdict:
    """Runs are not kept for ever."""
    most = max(_kept_days(services))
    if most == FOREVER_DAYS:
        return Verdict(False, "some runs are kept for ever")
    return Verdict(True, f"runs are kept {most} days at most")


@check("run three or five nodes")
def several_nodes(services: Services, least: int = 3) -> Verdict:
    """A node may fail."""
    nodes = [node["node_id"] for node in services.node.status()["nodes"] if node.get("connected")]
    return Verdict(len(nodes) >= least, f"nodes in touch: {_some(nodes)}; {least} are asked")


@check("have all nodes take their time from one source, such as chrony")
def clocks_agree(services: Services) -> Verdict:
    """The clocks of all nodes agree."""
    nodes = services.node.status()["nodes"]
    apart = [node["node_id"] for node in nodes if node.get("clock_agrees") is False]
    return Verdict(not apart, f"nodes whose clocks are apart: {_some(apart)}")


@check("see the page Cluster for what each alarm asks for")
def no_alarm(services: Services) -> Verdict:
    """No node is in trouble."""
    alarms = services.node.status().get("alarms", [])
    return Verdict(not alarms, f"alarms: {_some(alarms)}")


@check("chronosctl channel set NAME ADDRESS, and try it by channel test")
def failures_reported(services: Services) -> Verdict:
    """Somebody is told when a job fails."""
    channels = services.view.resources("channel")
    places = {one.namespace for one in channels}
    if channels and EVERYBODYS not in places and not any(map(_tells_of_all, _rules(services))):
        jobs = {job.namespace for job in services.view.jobs() if job.enabled}
        if unheard := jobs - places:
            return Verdict(False, f"namespaces without a channel: {_some(unheard)}")
    return Verdict(bool(channels), f"channels: {_some(one.name for one in channels)}")


@check("attest it on the page Compliance once it is done")
def attested(services: Services, deed: str, days: int) -> Verdict:
    """Somebody attested a deed lately."""
    today = to_datetime(services.clock.now_us()).date()
    found = [
        (spec.done_on, one.updated_by, spec.evidence)
        for one in services.view.resources("attestation")
        for spec in [AttestationSpec.model_validate(one.body)]
        if spec.deed is Deed(deed) and spec.done_on <= today
    ]
    words = deed.replace("_", " ")
    if not found:
        return Verdict(False, f"no {words} was ever attested")
    done_on, by, evidence = max(found)
    is_late = today - done_on > timedelta(days=days)
    return Verdict(not is_late, f"{words} on {done_on} by {by}: {evidence}")


@check("listen by TLS, or on loopback behind a proxy that does")
def encrypted_api(services: Services) -> Verdict:
    """Nobody reads along between callers and the API."""
    http = services.config.server.http
    if is_loopback(http.address):
        return Verdict(True, f"{http.address} is reached from this machine only")
    has_tls = http.tls.files is not None
    return Verdict(has_tls, f"{http.address} {'speaks' if has_tls else 'has no'} TLS")


@check("install some with chronosctl policy install, or write them on the page Policies")
def policies_hold(services: Services) -> Verdict:
    """Some rule refuses what must not be."""
    found = [one.name for one in services.view.resources("policy") if _denies(one.body)]
    return Verdict(bool(found), f"policies that deny: {_some(found)}")


@check("chronosctl audit verify shows which records differ")
def audit_proven(services: Services) -> Verdict:
    """The records of who did what are those that were signed."""
    return Verdict(*audit_status(services))


def _kept_days(services: Services) -> list[int]:
    """How long runs are kept, by each rule."""
    settings = services.config.history.retention
    spans = (settings.keep_days, *(rule.keep_days for rule in settings.rules))
    return [FOREVER_DAYS if one is None else one for one in spans]


def _rules(services: Services) -> list[RuleSpec]:
    return [RuleSpec.model_validate(one.body) for one in services.view.resources("rule")]


def _tells_of_all(rule: RuleSpec) -> bool:
    """Whether it names who hears of the failures of every job."""
    is_of_all = not rule.jobs and not rule.tags
    return rule.enabled and is_of_all and AlertKind.FAILED in rule.on and bool(rule.channels)


def _denies(policy: Document) -> bool:
    spec = PolicySpec.model_validate(policy)
    return spec.enabled and spec.action is Action.DENY


def _some(names: Iterable[Any]) -> str:
    """The first names of many."""
    found = sorted(map(str, names))
    rest = len(found) - SHOWN_MAX
    return (", ".join(found[:SHOWN_MAX]) or "none") + (f" and {rest:,} more" if rest > 0 else "")
