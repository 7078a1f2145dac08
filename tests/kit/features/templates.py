"""Publishes a team's template, and installs one in the console."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import httpx
import yaml

from app.features.templates.calls import publish_yaml
from tests.kit.cluster import Node
from tests.kit.fixtures.pages import Pages

if TYPE_CHECKING:
    from app.sdk.chronos_client.types import TemplateRequest

HOOK = "https://hooks.slack.com/services/T0/B0/verysecretpath"
CUSTOM_TEMPLATE = """
category: reporting
name: sales-digest
version: "{version}"
title: Sales digest
icon: mail
tags: [sales]
changes: {changes}
variables:
  team: {{type: string, title: Team, required: true}}
  token: {{type: secret, title: Token, required: true}}
  limit: {{type: integer, default: {limit}, min: 1}}
{more}job:
  schedule: "0 8 * * 1"
  description: "{about}"
  webhook:
    url: "http://127.0.0.1:9/digest/{{{{team}}}}"
    method: POST
    headers: {{Content-Type: application/json}}
    auth: {{type: bearer, token: "{{{{token}}}}"}}
    body: {{limit: "{{{{limit}}}}"{field}}}
  timeout: {timeout}
"""


def custom_template(version: str = "1.0.0", **parts: Any) -> str:
    filled = {"changes": "first", "limit": 10, "more": "", "about": "a digest", "field": ""}
    return CUSTOM_TEMPLATE.format(**{**filled, "timeout": "1m", "version": version, **parts})


NEWER = custom_template(
    "1.1.0",
    changes="a region",
    limit=20,
    more="  region: {type: enum, choices: [eu, us], default: eu}\n",
    about="a better digest",
    field=', region: "{{region}}"',
    timeout="2m",
)


async def data(answer: httpx.Response, status: int = 200) -> Any:
    assert answer.status_code == status, answer.text
    return answer.json()["data"]


async def publish(client: httpx.AsyncClient, text: str, **params: str) -> httpx.Response:
    headers = {"Content-Type": "application/yaml"}
    return await client.post("/api/v1/templates", content=text, params=params, headers=headers)


def install_digest(pages: Pages, namespace: str) -> str:
    """Publish the first version of the custom template, and return the ID of a job from it."""
    publish_yaml(pages.client, custom_template(), namespace)
    request: TemplateRequest = {
        "values": {"team": "emea", "token": "s3cret-token"},
        "namespace": namespace,
    }
    return pages.client.templates.install("reporting", "sales-digest", request)["id"]


def labelled(elements, label: str):
    (element,) = (element for element in elements if label in element.label)
    return element


def install_outdated_digest(node: Node, name: str) -> Any:
    """Return a job from the custom template, of which a newer version is then published."""
    node.request("POST", "/api/v1/templates", json=yaml.safe_load(custom_template()))
    request = {"name": name, "values": {"team": "emea", "token": "s3cret-token"}}
    job = node.request("POST", "/api/v1/templates/reporting/sales-digest/install", json=request)
    newer = custom_template("1.1.0", changes="Lists 20 deals.", limit=20, timeout="2m")
    node.request("POST", "/api/v1/templates", json=yaml.safe_load(newer))
    return job
