"""The declarations of the built-in features are complete and consistent.

The examples are features that the shared code imports, so that any other can be deleted.
"""

import asyncio
import re
import sys
import threading
from collections import Counter
from contextlib import nullcontext
from functools import partial
from graphlib import TopologicalSorter
from types import SimpleNamespace

import httpx
import pytest
from fastapi import APIRouter
from starlette.responses import PlainTextResponse
from starlette.routing import Route, Router

from app.api.router import FeatureRouter, LazyRouter, flatten, path_pattern
from app.config.load import load_config
from app.feature import Command, Feature, Heading, Routes, Service, _validate, features
from app.node import features as host
from app.node import process
from engine.core.errors import ChronosError
from engine.core.extensions import UnusableExtension
from tests.kit.cluster import PATIENCE_S, ROOT

FEATURES = {feature.package.rpartition(".")[2]: feature for feature in features()}
each_feature = pytest.mark.parametrize("name", FEATURES)


def sources(name):
    return [path.read_text() for path in (ROOT / "app" / "features" / name).rglob("*.py")]


@each_feature
def test_every_reference_resolves(name):
    feature = FEATURES[name]
    refs = [part.ref for part in (*feature.routes, *feature.commands, *feature.services)]
    refs += [*feature.metrics, *feature.server_commands]
    refs += filter(None, (feature.alarms, feature.lifespan, feature.setup))
    assert all(feature.resolve(ref) is not None for ref in refs)


@each_feature
def test_a_feature_imports_exactly_the_features_that_it_requires(name):
    imports = re.findall(r"^\s*from app\.features\.(\w+)", "\n".join(sources(name)), re.MULTILINE)
    assert set(imports) - {name} == set(FEATURES[name].requires)


def test_jobs_require_only_features_without_which_no_job_can_be_operated():
    essential = {"jobs", "executions", "pauses"}
    assert {required for name in essential for required in FEATURES[name].requires} <= essential


def test_features_do_not_require_each_other_in_a_cycle():
    graph = {name: feature.requires for name, feature in FEATURES.items()}
    assert set(TopologicalSorter(graph).static_order()) == set(FEATURES)


@each_feature
def test_the_declared_prefixes_cover_every_route(name):
    feature = FEATURES[name]
    uncovered = [
        route.path
        for routes in feature.routes
        if routes.under
        for route in flatten(feature.resolve(routes.ref))
        if not path_pattern(routes.under).match(route.path)
    ]
    assert uncovered == []


def test_every_module_with_routes_is_declared():
    declared = {
        f"{name}/{routes.ref.partition(':')[0]}.py"
        for name, feature in FEATURES.items()
        for routes in feature.routes
    }
    modules = (ROOT / "app" / "features").glob("*/*api.py")
    assert {f"{path.parent.name}/{path.name}" for path in modules} <= declared


def test_every_page_is_declared():
    pages = {
        f"pages.{path.parent.name}.{path.stem}"
        for path in (ROOT / "pages").glob("*/*.py")
        if re.search(r"^PAGE\b.* = Page\(", path.read_text(), re.MULTILINE)
    }
    assert pages == {page for feature in FEATURES.values() for page in feature.page_modules()}


def test_names_of_commands_services_and_pages_are_unique():
    names = Counter()
    for feature in FEATURES.values():
        names.update(("command", command.name) for command in feature.commands)
        names.update(("service", service.name) for service in feature.services)
        names.update(("page", page) for page in feature.pages)
    assert [name for name, count in names.items() if count > 1] == []


@pytest.mark.parametrize("name", ["audit", "plugins"])
def test_a_node_refuses_to_start_without_a_required_feature(name, tmp_path, monkeypatch):
    config = load_config(flags={"cluster": {"data_dir": str(tmp_path / "data")}})
    monkeypatch.setattr("app.feature._builtin_names", lambda: sorted(FEATURES.keys() - {name}))
    monkeypatch.setattr(process, "set_private_umask", lambda: pytest.fail("the node is starting"))
    with pytest.raises(ChronosError, match=f"without the folder app/features/{name}"):
        process.serve(config)
    assert not config.cluster.data_dir.exists()


async def test_routes_are_loaded_by_the_first_request_for_them(api_node, client):
    def is_loaded():
        return any(route.path == "/api/v1/backups/-/status" for route in api_node.app.routes)

    assert (await client.get("/api/v1/backups")).status_code == 200
    assert not is_loaded()
    responses = await asyncio.gather(*(client.get("/api/v1/backups/-/status") for _ in range(3)))
    assert [response.status_code for response in responses] == [200] * 3
    assert [route.path for route in api_node.app.routes].count("/api/v1/backups/-/status") == 1


async def test_a_slow_import_delays_only_the_requests_that_need_it(client, monkeypatch):
    resolve, importing, may_finish = Feature.resolve, threading.Event(), threading.Event()

    def resolve_slowly(feature, ref):
        if feature is FEATURES["backups"]:
            importing.set()
            may_finish.wait(PATIENCE_S)
        return resolve(feature, ref)

    monkeypatch.setattr(Feature, "resolve", resolve_slowly)
    slow = asyncio.create_task(client.get("/api/v1/backups/-/status"))
    await asyncio.to_thread(importing.wait, PATIENCE_S)
    assert (await client.get("/api/v1/workers")).status_code == 200
    assert not slow.done()
    may_finish.set()
    assert (await slow).status_code == 200


@pytest.mark.parametrize(
    ("fields", "problem"),
    [
        ({"routes": (Routes("api:router", under="/api/v1/x"),)}, "under as a tuple of str"),
        ({"routes": Routes("api:router")}, "routes as a tuple of Routes"),
        ({"commands": (Command("access", "cli:app", Heading.BUILD),)}, "access, which already"),
        ({"commands": (Command("config", "cli:app"),)}, "config, which already"),
        ({"setup": "wiring:setup"}, "setup, which only built-in features"),
        ({"server_commands": ("cli:serve",)}, "server_commands, which only built-in features"),
    ],
)
def test_a_mistake_in_a_third_party_declaration_is_reported(fields, problem):
    with pytest.raises(UnusableExtension, match=problem):
        _validate(Feature(**fields), list(FEATURES.values()))


async def test_generated_routes_are_built_at_their_first_request():
    built = []

    def build(name):
        built.append(name)
        return Router([Route(f"/api/v1/{name}", PlainTextResponse(name))])

    routers = [LazyRouter((f"/api/v1/{name}",), partial(build, name)) for name in ("a", "b")]
    feature = SimpleNamespace(resolve=lambda _: routers, isolate=nullcontext)
    transport = httpx.ASGITransport(FeatureRouter(APIRouter(), [(feature, Routes("api:routers"))]))
    async with httpx.AsyncClient(transport=transport, base_url="http://node") as client:
        assert [(await client.get("/api/v1/b")).text for _ in range(2)] == ["b", "b"]
    assert built == ["b"]


def test_the_routes_of_every_resource_kind_are_under_their_prefix():
    for router in FEATURES["resources"].resolve("api:routers"):
        assert all(path_pattern(router.under).match(route.path) for route in router.routes)


async def test_a_wrong_method_is_reported_for_routes_that_were_not_loaded(client):
    response = await client.put("/api/v1/audit/status")
    assert (response.status_code, response.headers["Allow"]) == (405, "GET, HEAD, OPTIONS")


@pytest.mark.parametrize("path", ["/", "/nothing", "/api/v1/nothing", "/api/v1", "/api/v1/jobs2/1"])
async def test_an_unknown_path_is_not_found(client, path):
    assert (await client.get(path)).status_code == 404


async def test_a_conditional_service_is_imported_once_its_condition_holds(
    api_node, tmp_path, monkeypatch
):
    (tmp_path / "late_feature").mkdir()
    (tmp_path / "late_feature" / "wiring.py").write_text("def task(node):\n    return node.task\n")
    monkeypatch.syspath_prepend(tmp_path)
    checks = []

    def condition(_node):
        checks.append("late_feature.wiring" in sys.modules)
        return len(checks) == 3

    service = Service("late", "wiring:task", when=condition, may_return=True)
    feature = Feature(services=(service,), package="late_feature")
    monkeypatch.setattr(host, "features", lambda: [feature])
    monkeypatch.setattr(host, "CONDITION_POLL_S", 0)
    started = asyncio.Event()

    async def run():
        started.set()

    vars(api_node.context)["task"] = SimpleNamespace(run=run)
    features_of_node = host.FeatureHost(api_node.context)
    assert features_of_node.start_node_services() == []
    await asyncio.wait_for(asyncio.gather(*features_of_node.start_leader_services()), PATIENCE_S)
    assert checks == [False] * 3
    assert started.is_set()


def test_no_two_features_have_the_same_route():
    declared = Counter(
        (method, route.path)
        for feature in FEATURES.values()
        for routes in feature.routes
        for route in flatten(feature.resolve(routes.ref))
        for method in getattr(route, "methods", None) or ()
    )
    assert [route for route, count in declared.items() if count > 1] == []
