"""The one way into the log for people, programs, workers, files and events."""

from __future__ import annotations

from functools import partial

from app.auth.audit_events import on_forbidden
from app.config.component_settings import job_defaults, worker_limits
from app.features.triggers.internal_events import InternalEventReader
from app.features.triggers.metrics import SourceStates
from app.features.triggers.new_files import FileWatcher
from app.features.triggers.source_reader import SourceContext
from app.features.triggers.sources import SourceManager
from app.features.triggers.writes import Events
from app.features.workers.worker_service import WorkerService
from app.node.dispatch import Sending
from app.node.replication import Replicated
from app.node.standby import StandbyGate
from app.node.watched_folders import WatchedFolders
from app.writes.gate import Gate
from engine.history.queries.events import runs_of_accepted_events


class Writing:
    """See the module.

    Args:
        base: the log and its history.
        sending: what brings attempts to their targets.

    Attributes:
        beside: runs while this node leads.
    """

    def __init__(self, base: Replicated, sending: Sending):
        config, queries, view = base.config, base.queries, base.view
        self.hold = StandbyGate(config.cluster.held)
        find_taken = partial(runs_of_accepted_events, base.history)
        self.gate = Gate(
            base.store,
            base.clock,
            find_version=queries.version,
            find_execution=queries.execution,
            found_upto=base.history.written_upto,
            find_taken=find_taken,
            find_imported=queries.known,
            keyring=base.keyring,
            defaults=job_defaults(config),
            members=base.members,
            is_held=lambda: self.hold.is_held,
            on_forbidden=on_forbidden(base.attempts.note),
            check_jobs=sending.plugins.check,
            confirm=sending.modules.confirm,
            check_holds=base.holds.problems,
        )
        # Not those of the gate: they are for the loop of the API.
        events = Events(self.gate.proposer, view, base.clock, find_taken, base.history.written_upto)
        self.new_files = FileWatcher(
            base.id,
            WatchedFolders(config.scheduler.watched_folders, config.scheduler.namespace_folders),
            view,
            events,
            checkpoints=config.cluster.data_dir / "file-triggers",
        )
        self.sources = SourceStates(base.clock)
        reading = SourceContext(
            view=view,
            events=events,
            clock=base.clock,
            egress=sending.egress,
            limits=worker_limits(config, 1),
            states=self.sources,
        )
        self.desk = WorkerService(
            self.gate.proposer, view, base.clock, sending.opener.secret, sending.outputs.put
        )
        self.beside = {
            "job-events": InternalEventReader(base.id, base.store, base.history, events).run,
            "sources": SourceManager(reading, base.history).run,
        }
