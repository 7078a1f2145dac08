"""Runs the conversions that the first entry of a log format level calls for."""

from __future__ import annotations

from msgspec import structs

from engine.model.resource import OVERRIDDEN_DELAYS, delays_of
from engine.state.levels import Rules
from engine.state.migrations.compatibility import remove_compatibility
from engine.state.migrations.conversion import convert_records
from engine.state.migrations.crontab_origins import add_crontab_origins
from engine.state.migrations.fleet_pushes import convert_pushes
from engine.state.migrations.former_defaults import write_former_defaults
from engine.state.migrations.former_queries import save_former_queries
from engine.state.migrations.incidents import convert_incidents
from engine.state.migrations.slurm_scripts import repair_slurm_scripts
from engine.state.migrations.stored_jobs import convert_stored_jobs, mark_stored_jobs
from engine.state.migrations.stricter_starts import note_stricter_starts
from engine.state.state import State


def migrate(state: State, rules: Rules, replaced_level: int) -> None:
    """Convert a state for an entry with other rules. `state.level` is still the earlier level."""
    if rules.keeps_behavior_of_stored_jobs and not state.has_marked_jobs:
        mark_stored_jobs(state, replaced_level)
    if rules.shows_behavior_in_documents and not state.has_converted_jobs:
        convert_stored_jobs(state)
    if rules.records_work and not state.records_work:
        convert_records(state)
    # These find nothing to do if the level drops and rises again.
    if rules.has_only_current_records and not state.rules.has_only_current_records:
        remove_compatibility(state)
        repair_slurm_scripts(state)
        note_stricter_starts(state)
        _convert_queries(state)
        save_former_queries(state)
        convert_incidents(state)
        convert_pushes(state)
        add_crontab_origins(state)
        state.unredacted_until_us = state.now if state.jobs else 0
    if rules.seals_job_credentials and not state.rules.seals_job_credentials:
        state.has_unsealed_jobs = bool(state.jobs)  # only the leader can encrypt them
    if rules.has_one_table_of_defaults and not state.has_explicit_defaults:
        write_former_defaults(state)
    if rules.holds_back_built_in_alerts and not state.rules.holds_back_built_in_alerts:
        _note_overridden_delays(state)


def _convert_queries(state: State) -> None:
    for query in state.queries.values():
        resource = query.as_resource()
        state.resources.setdefault(resource.key, resource)  # an edit has made a resource already
    state.queries = {}


def _note_overridden_delays(state: State) -> None:
    """Keep stored alert rules from holding back alerts that their channels have been getting."""
    for key, rule in state.resources.items():
        if rule.kind == "rule" and (delays := delays_of(rule.body)):
            state.resources[key] = structs.replace(rule, own=rule.own | {OVERRIDDEN_DELAYS: delays})
