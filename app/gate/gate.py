"""The one way to write: every door's intention becomes a checked command here.

Documents are parsed, policies asked, fire times computed, and the machine's refusal becomes
`Refused`. The proposer asks for permissions. Each subject is a module of this package.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from app.gate.audit import Audit
from app.gate.backfills import Backfills
from app.gate.backups import Backups
from app.gate.calendars import Calendars
from app.gate.canaries import Canaries
from app.gate.conflicts import Conflicts
from app.gate.discussions import Discussions
from app.gate.events import Events, FindTaken
from app.gate.exceptions import Exceptions
from app.gate.executions import Executions, FindExecution
from app.gate.experiments import Experiments
from app.gate.findings import Findings
from app.gate.fire_times import FireTimes
from app.gate.imports import FindImported, Imports
from app.gate.incidents import Incidents
from app.gate.jobs import CheckJobs, Jobs
from app.gate.level import ClusterLevel
from app.gate.log_clock import LogClock
from app.gate.models import Models
from app.gate.moved_secrets import SecretExtractor
from app.gate.ownerships import Ownerships
from app.gate.pauses import Pauses
from app.gate.pings import Pings
from app.gate.policies import Policies
from app.gate.proposer import OnForbidden, Proposer
from app.gate.redrives import Redrives
from app.gate.repositories import Repositories
from app.gate.resources import CheckHolds, Confirm, Resources, confirm_nothing
from app.gate.saved_queries import SavedQueries
from app.gate.schemas import Schemas
from app.gate.sessions import EndedSessions
from app.gate.subscriptions import Subscriptions
from app.gate.targets import Targets
from app.gate.templates import Templates
from app.gate.versions import FindVersion, Versions
from app.gate.workers import Workers
from app.keyring import Keyring
from engine.core.clock import Clock
from engine.model.document import Defaults
from engine.raft.store import Store


class Gate:
    """Holds what writes of each subject, and the proposer through which all of them write.

    Args:
        store: the replicated log.
        clock: the cluster's time.
        find_version: see `Versions`.
        find_execution: see `Executions`.
        find_imported: see `Imports`.
        keyring: seals secrets.
        found_upto: see `Executions`; 0 where nobody knows.
        find_taken: see `Events`.
        defaults: what a job gets where its document says nothing.
        members: the Raft addresses of the cluster; as `View.level`.
        is_held: whether nothing may run.
        on_forbidden: hears of what callers may not do.
        check_jobs: says what plugins find wrong with jobs; it may take a while.
        confirm: lets documents pass that need more than the log.
        check_holds: finds the legal holds that match nothing.
    """

    def __init__(
        self,
        store: Store,
        clock: Clock,
        *,
        find_version: FindVersion,
        find_execution: FindExecution,
        find_imported: FindImported,
        keyring: Keyring,
        defaults: Defaults | None = None,
        members: Collection[str] = (),
        found_upto: Callable[[int], int] = lambda _: 0,
        find_taken: FindTaken = lambda _: {},
        is_held: Callable[[], bool] = lambda: False,
        on_forbidden: OnForbidden = lambda *_: None,
        check_jobs: CheckJobs = lambda _: None,
        confirm: Confirm = confirm_nothing,
        check_holds: CheckHolds = lambda *_: {},
    ):
        view = store.view
        level = ClusterLevel(view, members)
        fires = FireTimes(store, level)
        self.proposer = proposer = Proposer(store, level, is_held, on_forbidden, keyring.ready)
        policies = Policies(view, clock)
        how = (policies, clock, defaults or Defaults())
        self.jobs = Jobs(proposer, view, fires, level, *how, check_jobs)
        self.versions = Versions(self.jobs, view, find_version)
        self.canaries = Canaries(proposer, view)
        self.executions = Executions(proposer, view, find_execution, found_upto, policies, level)
        self.pauses = Pauses(proposer, store, clock)
        self.pings = Pings(proposer, view, clock)
        self.events = Events(proposer, view, clock, find_taken, found_upto)
        self.repositories = Repositories(proposer)
        self.backups = Backups(proposer)
        self.experiments = Experiments(proposer)
        self.conflicts = Conflicts(proposer)
        self.schemas = Schemas(view)
        self.subscriptions = Subscriptions(proposer, view)
        self.workers = Workers(proposer)
        self.log_clock = LogClock(proposer, store, clock)
        self.calendars = Calendars(proposer, view, fires, level)
        self.backfills = Backfills(proposer, view, level, policies)
        self.redrives = Redrives(proposer)
        self.imports = Imports(proposer, view, find_imported)
        self.templates = Templates(proposer)
        self.saved_queries = SavedQueries(proposer)
        self.ownerships = Ownerships(proposer)
        self.findings = Findings(proposer)
        self.incidents = Incidents(proposer)
        self.models = Models(proposer)
        self.targets = Targets(proposer, view, clock)
        self.ended_sessions = EndedSessions(proposer)
        self.audit = Audit(proposer)
        self.resources = Resources(proposer, view, keyring, policies, confirm, check_holds)
        self.discussions = Discussions(self.resources, view, clock)
        self.exceptions = Exceptions(proposer, view)
        self.moved_secrets = SecretExtractor(self.jobs, self.resources, view)
