"""The first entry of level 8 converts the records that only old releases wrote."""

from hashlib import sha256

import msgspec
import pytest
from msgspec import UNSET, structs

from app.features.fleet.pushes import last_push, next_push
from app.features.reports.definitions import find_definition
from engine.core.version import LEVEL
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.kinds import KINDS
from engine.model.parameter import Parameter, ParameterType
from engine.model.resource import Resource
from engine.state.messages.cluster import Barrier
from engine.state.messages.queries import SaveQuery
from engine.state.migrations.saved_queries import Chart, SavedQuery
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import Machine, dispatch
from tests.kit.chart_history import ChartHistory
from tests.kit.incidents import incident


@pytest.fixture
def old():
    return Machine(3)


def upgrade(machine):
    machine.level = LEVEL
    machine.do(Barrier())
    assert decode_state(encode_state(machine.state)) == machine.state


def store(machine, kind, name, body, own):
    resource = Resource(kind=kind, namespace="", name=name, body=body, own=own)
    machine.state.resources[resource.key] = resource


def test_a_saved_query_becomes_the_resource_that_its_document_would_create(old):
    parameter = Parameter(name="n", type=ParameterType.INTEGER, default=0)
    query = SavedQuery(name="q", sql="SELECT $n", parameters=(parameter,), chart=Chart(kind="bar"))
    old.ok(SaveQuery(query=query))
    upgrade(old)
    document = {"sql": "SELECT $n", "parameters": [{"name": "n", "default": 0}]}
    written = KINDS["query"].read({"name": "q", "chart": {"kind": "bar"}, **document})
    assert old.view.resource("query/default/q").body == written.body
    assert old.state.queries == {}


def test_a_saved_query_does_not_replace_its_later_edit(old):
    old.ok(SaveQuery(query=SavedQuery(name="q", sql="SELECT 1")))
    old.save("query/default/q", sql="SELECT 2")
    upgrade(old)
    assert old.view.resource("query/default/q").body == {"sql": "SELECT 2"}


@pytest.mark.parametrize(
    ("name", "columns"),
    [
        ("runs-per-day", ["day", "status", "runs"]),
        ("reasons-for-failure", ["why", "status_code", "runs", "jobs", "latest"]),
    ],
)
def test_a_report_keeps_a_query_that_is_no_longer_built_in(old, name, columns):
    old.save("report/shop/r", queries=[{"query": name, "parameters": {"days": 7}}])
    upgrade(old)
    ((_, query),) = find_definition(old.view, "shop/r").parts
    assert [resource.key for resource in old.view.resources("query")] == [f"query/shop/{name}"]
    assert query.resource.body == KINDS["query"].read({"name": name, **query.resource.body}).body
    result = ChartHistory().frame(query.spec.sql.replace("$days", "7"))
    assert [*result.columns] == columns
    assert {query.spec.chart.x, query.spec.chart.y} <= {*columns}


def test_a_users_query_with_a_former_built_in_name_stays(old):
    old.ok(SaveQuery(query=SavedQuery(name="runs-per-day", sql="SELECT 1")))
    old.save("report/default/r", queries=[{"query": "runs-per-day"}, {"query": "runs-by-day"}])
    upgrade(old)
    assert [query.body for query in old.view.resources("query")] == [{"sql": "SELECT 1"}]


@pytest.mark.parametrize("kind", ["shop/runs-per-day", "shop/wide"])
def test_a_former_built_in_query_gets_the_editor_of_its_widest_scheduled_use(old, kind):
    old.save("report/shop/own", queries=[{"query": "runs-per-day"}])
    old.add("own", **dispatch("report", kind="shop/own", namespace="shop"))
    old.actor = "admin"
    old.save("report/shop/wide", queries=[{"query": "runs-per-day"}])
    old.add("wide", **dispatch("report", kind=kind))
    upgrade(old)
    assert {item.updated_by for item in find_definition(old.view, kind).resources} == {"admin"}


def test_an_incident_gets_its_identity_and_its_affected_jobs(old):
    stored = structs.replace(incident(key="failed:job_a", jobs=("job_a",)), recorded_identity=UNSET)
    old.state.incidents[stored.id] = stored
    upgrade(old)
    (converted,) = old.view.incidents()
    assert converted.identity == IncidentIdentity(topic=Topic.FAILED, job="job_a")
    assert [*converted.affected] == ["job_a"]


@pytest.mark.parametrize("is_edited", [False, True])
def test_a_push_stays_in_force_where_it_arrived_unless_its_documents_are_lost(old, is_edited):
    documents = [{"kind": "semaphore", "name": "db", "permits": 2}]
    digest = sha256(msgspec.json.encode(documents, order="sorted")).hexdigest()
    store(old, "baseline", "b", {"documents": [] if is_edited else documents}, {"pushed": digest})
    store(
        old, "cluster", "eu", {"connection": "default/eu"}, {"brought": {"b": {"digest": digest}}}
    )
    store(old, "cluster", "us", {"connection": "default/us"}, {})
    upgrade(old)
    baseline = old.view.resource("baseline//b")
    everywhere = next_push(old.view, baseline)
    in_eu = structs.replace(everywhere, members={"eu": everywhere.members["eu"]})
    assert last_push(baseline) == (None if is_edited else in_eu)
