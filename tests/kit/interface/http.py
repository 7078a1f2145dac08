"""HTTP routes, metrics and the console's URLs."""

import json
import re
import tempfile
from contextlib import contextmanager
from pathlib import Path
from unittest.mock import patch

from prometheus_client import CollectorRegistry
from starlette.testclient import TestClient

from app.cli.serve import openapi_text
from app.config.load import load_config
from app.console.navigation import find_pages
from app.node.metrics import GAUGES, Metrics
from tests.kit.api_node import ApiNode

SETTINGS = {"server": {"eventbridge": {"sqs": "default/sqs"}}}
"""Turns on the routes that are off by default."""


def openapi():
    document = json.loads(openapi_text())
    return {"paths": document["paths"], "components": document["components"]}


def undocumented_routes():
    """Routes outside OpenAPI, such as WebSockets, compatible APIs and calls between nodes."""
    with _application() as app:
        app.state.router.load_all()
        return _routes(route for route in app.routes if not _is_documented(route))


def console_urls():
    from app.streamlit_app import app

    return {f"/{page.path}": {} for page in find_pages()} | _routes(app._user_routes)


def metrics():
    """Each metric's type and labels, including metrics that have no samples on an idle node."""
    families = []
    collect = CollectorRegistry.collect

    def collect_and_copy(registry):
        families.extend(collected := list(collect(registry)))
        return collected

    with _application() as app, patch.object(CollectorRegistry, "collect", collect_and_copy):
        TestClient(app, base_url="http://127.0.0.1").get("/metrics").raise_for_status()
    node_metrics = Metrics(lambda: dict.fromkeys(GAUGES, 0.0))
    node_metrics.count_request("GET", "/", 200, 1)
    families.extend(node_metrics.registry.collect())
    return {family.name: {"type": family.type, "labels": _labels(family)} for family in families}


def _labels(family):
    sampled = {label for sample in family.samples for label in sample.labels} - {"le"}
    return sorted(sampled | set(getattr(family, "_labelnames", ())))


@contextmanager
def _application():
    with tempfile.TemporaryDirectory() as folder:
        api_node = ApiNode(Path(folder), load_config(None, SETTINGS))
        api_node.start()
        try:
            yield api_node.app
        finally:
            api_node.stop()


def _is_documented(route):
    return hasattr(route, "dependant") and route.include_in_schema


def _routes(routes):
    """Each method and path, with its query parameters. Path parameters have no public name."""
    described = {}
    for route in routes:
        path = re.sub(r"\{\w+\}", "{}", route.path_format)
        query = route.dependant.query_params if hasattr(route, "dependant") else ()
        for method in sorted(getattr(route, "methods", ["WEBSOCKET"]) or ["ANY"]):
            described[f"{method} {path}"] = {
                parameter.alias: {"required": parameter.field_info.is_required()}
                for parameter in query
            }
    return described
