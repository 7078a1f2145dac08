"""The one way to write: every door's intention becomes a checked command here.

Documents are parsed, policies asked, fire times computed, and the machine's refusal becomes
`Refused`. The proposer asks for permissions. Each subject is a module of this package.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from app.features.access.owner_writes import Ownerships
from app.features.access.session_writes import EndedSessions
from app.features.anomalies.writes import Findings
from app.features.audit.writes import Audit
from app.features.backfills.writes import Backfills
from app.features.backups.writes import Backups
from app.features.calendars.writes import Calendars
from app.features.canaries.writes import Canaries
from app.features.chaos.writes import Experiments
from app.features.cluster.writes import LogClock
from app.features.collaboration.writes import Discussions
from app.features.dead_letters.writes import Redrives
from app.features.forecasts.writes import Models
from app.features.gitops.writes import Repositories
from app.features.heartbeats.writes import Pings
from app.features.imports.writes import FindImported, Imports
from app.features.notifications.writes import Incidents
from app.features.pauses.writes import Pauses
from app.features.policies.writes import Exceptions
from app.features.regions.writes import Conflicts
from app.features.secrets.writes import SecretExtractor
from app.features.sql.writes import SavedQueries
from app.features.subscriptions.writes import Subscriptions
from app.features.targets.writes import Targets
from app.features.templates.writes import Templates
from app.features.triggers.event_schemas import Schemas
from app.features.triggers.writes import Events, FindTaken
from app.features.workers.writes import Workers
from app.node.keyring import Keyring
from app.writes.executions import Executions, FindExecution
from app.writes.fire_times import FireTimes
from app.writes.jobs import CheckJobs, Jobs
from app.writes.level import ClusterLevel
from app.writes.policies import Policies
from app.writes.proposer import OnForbidden, Proposer
from app.writes.resources import CheckHolds, Confirm, Resources, confirm_nothing
from app.writes.versions import FindVersion, Versions
from engine.core.clock import Clock
from engine.model.jobs.document import Defaults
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
