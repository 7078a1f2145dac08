"""Tests that the current code is compatible with every release's recorded interface."""

import json
from copy import deepcopy
from functools import cache

import msgspec
import pytest
from packaging.version import Version

from app.config.load import load_config
from app.feature import features
from engine.history.sandbox.added_columns import ADDED_COLUMNS
from tests.kit import owners
from tests.kit.cluster import ROOT
from tests.kit.compatibility import ACCEPTS, RETURNS, breaking_api_changes, breaking_changes
from tests.kit.interface import PARTS
from tests.kit.interface.log import describe_type
from tests.kit.releases import FOLDER, recorded

RECORDINGS = sorted((path.parent.name, path.stem) for path in FOLDER.glob("*/*.json"))

INTENDED = {
    "0.1.0-chronos": {
        # JSON still has 1,000 rows by default. Files now have all rows instead of losing some.
        "POST /api/v1/sql > body.limit has another default",
        "POST /api/v1/queries/{name}/run > body.limit has another default",
        # Callers that do not page now see up to 1,000 jobs.
        "GET /api/v1/jobs > limit has another default",
        # The default changed from ["200-299"] to [], which means the same.
        "POST /api/v1/jobs > body.webhook.success_codes has another default",
        "POST /api/v1/jobs/batch > body.jobs[].webhook.success_codes has another default",
        "PUT /api/v1/jobs/{ref} > body.webhook.success_codes has another default",
        # The field has a default now, so the document no longer lists it as required.
        "POST /api/v1/templates > 201.data.variables.*.type may now be absent",
        "GET /api/v1/templates/{category}/{name} > 200.data.variables.*.type may now be absent",
        # It always was required, and the document did not say so.
        "POST /api/v1/jobs > body.dispatch.type is now required",
        "POST /api/v1/jobs/batch > body.jobs[].dispatch.type is now required",
        "PUT /api/v1/jobs/{ref} > body.dispatch.type is now required",
    },
    "0.1.0-chronos-cron": {
        # JSON still has 1,000 rows by default. Files now have all rows instead of losing some.
        "POST /api/v1/sql > body.limit has another default",
        "POST /api/v1/queries/{name}/run > body.limit has another default",
        "chronosctl sql > options > --limit > default was 1000 and is None",
        "chronosctl query run > options > --limit > default was 1000 and is None",
        # The default gained `experiment`, for failures that it used to report as `failed`.
        "rule > $accepts.on has another default",
        "POST /api/v1/rules > body.on has another default",
        "PUT /api/v1/rules/{ref} > body.on has another default",
        # The default is still the node's own version.
        "GET /api/v1/fleet/order > version has another default",
        # A workflow's default timeout always was 24h, but the document gave that of a job.
        "POST /api/v1/workflows > body.timeout has another default",
        "POST /api/v1/workflows/plan > body.timeout has another default",
        "PUT /api/v1/workflows/{ref} > body.timeout has another default",
    },
}
"""Differences that break no program, each with the reason."""
INTENDED_SINCE_ANY_RELEASE = {
    # The type describes a request, and a dependent may now omit its schedule. `Job` still has one.
    "chronos_client.types > JobDocument > schedule > present is gone",
    # An expression is still in UTC. The empty default shows whether words may name another zone.
    *(
        f"chronosctl {command} > options > --timezone > default was 'UTC' and is ''"
        for command in ("job explain", "job heartbeat", "heartbeat", "watch")
    ),
}


@cache
def current(part):
    if part == "openapi":  # slow to generate, and another test keeps this copy current
        return json.loads((ROOT / "docs" / "reference" / "openapi.json").read_text())
    return PARTS[part]()


def changes(part, old, new):
    return list((breaking_api_changes if part == "openapi" else breaking_changes)(old, new))


@pytest.mark.parametrize(("release", "part"), RECORDINGS)
def test_the_released_interface_still_works(release, part):
    differences = changes(part, recorded(release, part), current(part))
    intended = {*INTENDED.get(release, ()), *INTENDED_SINCE_ANY_RELEASE}
    unintended = [change for change in differences if change not in intended]
    assert [change for change in unintended if not owners.was_deleted(change)] == []


def added_columns(before, after):
    added = {table: after[table].keys() - columns for table, columns in before.items()}
    return {table: columns for table, columns in added.items() if columns}


def test_no_released_table_gains_a_column():
    """It would hide the aliases of stored queries. Put new columns in a new view instead."""
    for release, part in RECORDINGS:
        if part == "tables" and Version(release.partition("-")[0]) >= Version("0.1.4"):
            assert added_columns(recorded(release, part), current(part)) == {}


def test_the_sandbox_knows_the_columns_that_0_1_4_added():
    assert added_columns(recorded("0.1.3", "tables"), current("tables")) == ADDED_COLUMNS


def test_no_existing_name_is_exempt_as_part_of_a_deleted_feature():
    """Otherwise, renaming a feature's folders would end the checks of its interface."""
    exempt = {name for names in owners.deleted_features().values() for name in names}
    existing = {name for feature in features() if exempt for name in owners.owned_names(feature)}
    assert exempt & existing == set(), "run: python -m tests.kit.owners"


@pytest.mark.parametrize("remaining", ["app/features/x", "tests/features/x", "pages/x"])
def test_a_feature_is_deleted_only_if_its_source_and_tests_are_gone(
    remaining, tmp_path, monkeypatch
):
    (tmp_path / remaining).mkdir(parents=True)
    (tmp_path / remaining / "module.py").touch()
    (tmp_path / "owners.json").write_text('{"x": ["GET /x"]}')
    monkeypatch.setattr(owners, "ROOT", tmp_path)
    monkeypatch.setattr(owners, "RECORD", tmp_path / "owners.json")
    monkeypatch.setattr(owners, "deleted_features", owners.deleted_features.__wrapped__)
    assert owners.was_deleted("GET /x is gone") == (remaining == "pages/x")
    assert not owners.was_deleted("GET /x/y is gone")


def test_every_part_of_the_interface_has_a_recording():
    assert {part for _, part in RECORDINGS} == set(PARTS)


@pytest.mark.parametrize(("release", "part"), [key for key in RECORDINGS if key[1] != "openapi"])
def test_removal_is_detected(release, part):
    old = recorded(release, part)
    new = dict(old)
    removed, _ = new.popitem()
    assert changes(part, old, new) == [f"{removed} is gone"]


GONE = object()
SCHEMAS = ("components", "schemas")
EDITS = [
    ("openapi", ("paths", "/api/v1/missed"), GONE, "GET /api/v1/missed is gone"),
    ("openapi", ("paths", "/api/v1/jobs", "get", "parameters"), [], "jobs > tag is gone"),
    ("openapi", (*SCHEMAS, "Job", "properties", "next_run"), GONE, "data.next_run is gone"),
    ("openapi", (*SCHEMAS, "Job", "properties", "version", "type"), "string", "can now be string"),
    ("openapi", (*SCHEMAS, "Job", "required"), [], "data.id may now be absent"),
    ("openapi", (*SCHEMAS, "JobDocument", "required"), ["tags"], "body.tags is now required"),
    ("commands", ("chronosctl job list", "options", "-o"), GONE, "-o is gone"),
    ("commands", ("chronosctl job list", "options", "-o", "default"), "json", "was 'table'"),
    ("commands", ("chronosctl job list", "options", "-o", "choices", "yaml"), GONE, "yaml is gone"),
    ("commands", ("chronosctl job list", "arguments"), [{"required": True}], "0 is now required"),
    ("settings", ("scheduler.tick_interval", "default"), "2s", "was '1s' and is '2s'"),
    ("settings", ("auth.type", ACCEPTS, "enum"), ["none"], "no longer accepts api_key"),
    ("metrics", ("chronos_executions", "labels"), ["job_id"], "labels was"),
    ("tables", ("executions", "status"), "INTEGER", "status was 'VARCHAR'"),
    ("routes", ("GET /api/v3/checks", "tag", "required"), True, "tag is now required"),
    ("tools", ("list_jobs", ACCEPTS, "required"), ["x"], ".x is now required"),
    ("tools", ("list_jobs", RETURNS, "properties", "notice"), GONE, ".notice is gone"),
    ("kinds", ("semaphore", ACCEPTS, "properties", "permits", "default"), 9, "another default"),
    ("kinds", ("semaphore", ACCEPTS, "properties", "permits", "maximum"), 1, "stricter maximum"),
    ("sdk", ("Client()", "jobs", "trigger()"), GONE, "jobs > trigger() is gone"),
    ("sdk", ("AsyncClient()", "jobs", "trigger()", "is async"), False, "is async was True"),
    ("extensions", ("engine.model.kinds", "kind", "name", "position"), 1, "position was 0"),
    ("extensions", ("engine.model.kinds", "kind", "x"), {"required": True}, "x is now required"),
]


@pytest.mark.parametrize(("part", "path", "value", "message"), EDITS, ids=[e[3] for e in EDITS])
def test_breaking_edit_is_detected(part, path, value, message):
    old, new = recorded("0.1.0-chronos-cron", part), recorded("0.1.0-chronos-cron", part)
    parent = new
    for key in path[:-1]:
        parent = parent[key]
    if value is GONE:
        del parent[path[-1]]
    else:
        parent[path[-1]] = value
    assert any(message in change for change in changes(part, old, new))


def test_every_alternative_of_a_schema_is_compared():
    options = [{"type": "object", "properties": {name: {}}} for name in ("topic", "queue")]
    old = {ACCEPTS: {"oneOf": options}}
    new = deepcopy(old)
    new[ACCEPTS]["oneOf"].reverse()
    assert changes("kinds", old, new) == []
    new[ACCEPTS]["oneOf"].pop()
    assert changes("kinds", old, new) == [f"{ACCEPTS}.topic is gone"]


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ([("a", int), ("b", int, 0), ("c", str, "")], []),
        ([("a", int), ("renamed", int, msgspec.field(name="b", default=0))], []),
        ([("a", int)], ["array > b is gone"]),
        ([("a", str), ("b", int, 0)], ["array > a > int is gone"]),
        ([("a", int), ("b", int, 1)], ["array > b > default was 0 and is 1"]),
        ([("a", int), ("b", int)], ["array > b > default is gone", "array > b is now required"]),
        ([("a", int), ("c", int, 0), ("b", int, 0)], ["array > b > position was 1 and is 2"]),
    ],
)
def test_wire_format_change_is_detected(fields, expected):
    old = msgspec.defstruct("Old", [("a", int), ("b", int, 0)], array_like=True)
    new = msgspec.defstruct("New", fields, array_like=True)
    assert changes("log", describe_type(old), describe_type(new)) == expected


def test_each_released_variable_sets_its_setting(monkeypatch):
    by_default = load_config().model_dump()
    for setting in recorded("0.1.0-chronos", "settings").values():
        default = setting["default"]
        if isinstance(default, list):
            default = json.dumps(default) if setting["environment"].endswith("KEYS") else ""
        elif isinstance(default, bool):
            default = str(default).lower()
        monkeypatch.setenv(setting["environment"], str(default))
    assert load_config().model_dump() == by_default
    monkeypatch.setenv("CHRONOS_SCHEDULER__TICK_INTERVAL", "2s")
    assert load_config().scheduler.tick_interval_us == 2_000_000
