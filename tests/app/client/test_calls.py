"""Calls every method of the legacy client on a real node."""

import inspect
import re
from contextlib import closing, suppress
from datetime import UTC, datetime
from decimal import Decimal
from types import SimpleNamespace

import pytest
from starlette.routing import Match

from app.api.main import describe_app
from app.api.routing import ApiRoute
from app.client.client import Client
from app.client.errors import ApiError
from app.client.jobs import JobCalls
from app.features.plugins.compiler import compile_into
from tests.kit.cluster import ROOT
from tests.kit.fixtures.cli import server
from tests.kit.modules import plugin

METHODS = [
    name
    for name, _ in inspect.getmembers(Client, inspect.isfunction)
    if not name.startswith("_") and name != "close"
]
ARGUMENTS_BY_NAME = {
    "ref": "a/b",
    "form": "csv",
    "timing": {"schedule": "@daily", "timezone": None},
    "params": {"zone": "UTC"},
    "plural": "secrets",
    "plan": {"action": "update", "job_id": "a/b", "version": 1, "document": {}},
    "charge": SimpleNamespace(
        billed=Decimal(1),
        since=datetime(2026, 11, 1, tzinfo=UTC),
        until=datetime(2026, 12, 1, tzinfo=UTC),
    ),
}
ARGUMENTS_BY_TYPE = {"bytes": b"x", "int": 3, "float": 1.5, "list": ["x"], "Sequence": ["x"]}
ARGUMENTS = {
    "export_replay": {"form": "json"},
    "switch_target": {"action": "open"},
    "turn_capture": {"form": "curl"},
}
"""Parts of a path that have only a few valid values."""
LEFT_OUT = ("follow_events", "load_demo")
"""The event stream never ends, and the demo would create many jobs."""


def sample_argument(parameter):
    kind = str(parameter.annotation).split("|")[0].strip().split("[")[0]
    by_type = ARGUMENTS_BY_TYPE | {"str": parameter.name, "bool": parameter.default is not True}
    return ARGUMENTS_BY_NAME.get(
        parameter.name, by_type.get(kind, {"name": "a", "sql": "SELECT 1"})
    )


def required_arguments(method):
    return {
        name: sample_argument(parameter)
        for name, parameter in inspect.signature(method).parameters.items()
        if parameter.default is parameter.empty and parameter.kind is not parameter.VAR_KEYWORD
    }


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with server(tmp_path_factory.mktemp("node")) as node:
        yield node


@pytest.fixture(scope="module")
def client(node):
    with closing(Client(node.url)) as client:
        job = {"namespace": "a", "name": "b", "schedule": "@yearly"}
        client.create_job(job | {"webhook": {"url": f"{node.url}/echo"}})
        yield client


@pytest.mark.convention
def test_chronos_itself_does_not_import_the_legacy_client():
    folder = ROOT / "app" / "compat" / "client"
    modules = "|".join(file.stem for file in folder.glob("*.py"))
    legacy = re.compile(rf"(from|import) app\.(compat|client(\.| import )({modules}))\b")
    files = [*ROOT.glob("app/**/*.py"), *ROOT.glob("pages/**/*.py")]
    assert [file for file in files if legacy.search(file.read_text(encoding="utf-8"))] == []


def test_each_class_exists_once():
    assert issubclass(Client, JobCalls)


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in METHODS if name not in LEFT_OUT])
def test_the_node_handles_the_call(name, node, client):
    """The sample arguments often name nothing that exists, so the node may reject their values."""
    method, responses = getattr(client, name), []
    client._api.http.event_hooks = {"response": [responses.append]}
    arguments = required_arguments(method) | ARGUMENTS.get(name, {})
    if name == "delete_job":
        arguments["ref"] = "a/missing"  # the other calls need the job
    if name == "send_plugin_module":  # an in-process node runs no compiler
        arguments["data"] = plugin()
        node.api_node.plugins.files.store(plugin())
        compile_into(node.api_node.plugins.files, plugin())
    with suppress(ApiError):
        result = method(**arguments)
        if inspect.isgenerator(result):
            list(result)
    assert responses
    for response in responses:
        assert not response.is_server_error, response.text
        request = response.request
        scope = {"type": "http", "method": request.method, "path": request.url.path, "headers": []}
        routes = [route for route in describe_app().routes if route.matches(scope)[0] is Match.FULL]
        assert routes, request
        if isinstance(routes[0], ApiRoute):
            assert set(request.url.params) <= routes[0].parameters, request
            assert routes[0].takes_body or request.content in (b"", b"{}")


@pytest.mark.slow
def test_a_script_manages_a_resource(client):
    assert client.set_resource("semaphores", "default/pool", {"permits": 1})["version"] == 1
    assert client.save_resource("semaphores", {"name": "pool", "permits": 2})["version"] == 2
    with pytest.raises(ApiError):
        client.replace_resource("semaphores", "pool", {"name": "pool", "permits": 3}, version=1)
    assert client.roll_back_resource("semaphores", "pool", 1)["new_version"] == 3
    assert [pool["permits"] for pool in client.resources("semaphores")] == [1]
    [applied] = client.apply_documents([{"kind": "semaphore", "name": "pool", "permits": 4}])
    assert applied["result"] == "updated"
    client.delete_resource("semaphores", "pool")
    assert client.use_of_semaphores() == []


@pytest.mark.slow
def test_a_script_plans_a_job_and_runs_a_workflow(client):
    webhook = {"url": f"{client.url}/echo"}
    plan = client.plan_job({"name": "planned", "schedule": "@yearly", "webhook": webhook})
    job = client.carry_out_plan(plan)
    assert client.patch_job(job["id"], {"description": "Edited."})["version"] == 2
    client.create_workflow({"name": "flow", "nodes": {"call": {"type": "http", "config": webhook}}})
    run = client.run_workflow("default/flow")
    assert client.workflow_run("default/flow", run["id"])["id"] == run["id"]
