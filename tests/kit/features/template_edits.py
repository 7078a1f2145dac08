"""Templates with a secret, for each kind of target."""

from __future__ import annotations

import json

from app.features.templates.calls import publish_yaml

SECRET = "${secret:password}"
COMMAND = {
    "run": "true",
    "labels": "{{worker_labels}}",
    "env": {"SOURCE": "{{source}}", "PASSWORD": "{{password}}", "KEEP": "{{keep}}"},
}
TARGETS = {
    "command": {"dispatch": {"type": "command", "command": COMMAND}},
    "workflow": {"nodes": {"copy": {"type": "script", "config": COMMAND}}},
    "http": {
        "webhook": {
            "url": "http://127.0.0.1:9/?s={{source}}&w={{worker_labels}}&k={{keep}}",
            "auth": {"type": "bearer", "token": "{{password}}"},
        }
    },
}


def publish(client, name, target, version="1.0.0", **fields):
    variables = {
        "source": {"title": "Source", "required": True, "example": "/srv"},
        "password": {"title": "Password", "type": "secret", "example": SECRET},
        "keep": {"title": "Keep", "type": "integer", "default": 7},
        "worker_labels": {"title": "Worker labels", "example": "host=a"},
        "timezone": {"title": "Time zone", "default": "UTC"},
    }
    job = {"schedule": "@manually", "timezone": "{{timezone}}", **TARGETS[target]}
    about = {"category": "backup", "name": name, "version": version, "title": name}
    publish_yaml(
        client, json.dumps(about | {"variables": variables, "job": job} | fields), "default"
    )
