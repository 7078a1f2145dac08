"""Moves a command into an image, for the short form of a job and for the steps of a pipeline."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem

ENGINES: Final = ("container", "kubernetes")
IMAGE_FIELDS: Final = ("image", *ENGINES)
_NO_SANDBOX: Final = "remove it, because the container isolates the command"
_NO_WORKER: Final = "remove it; container or kubernetes names the connection that runs the image"
MACHINE_OPTIONS: Final = {
    **dict.fromkeys(("labels", "max_wait"), _NO_WORKER),
    **dict.fromkeys(("mode", "network", "processes"), _NO_SANDBOX),
    **dict.fromkeys(("read", "write"), "mount a volume instead"),
    **dict.fromkeys(("sendmail", "sendmail_on"), "use mail_output instead"),
    "conditional": "remove it",
    "shell": "begin the command with a line such as #!/bin/bash",
}
"""The options of a command that no image has, each with what to do instead."""
_NOT_IN_KUBERNETES: Final = {
    "input": "put the text into the code, or into env",
    "directory": "begin the command with cd",
    "success_codes": "have the command exit with 0",
    "user": "set securityContext.runAsUser in a manifest",
    "grace_period": "set terminationGracePeriodSeconds in a manifest",
}


def target_in_image(command: Mapping[str, Any], fields: Mapping[str, Any]) -> tuple[str, Any]:
    """Return the protocol and the options that run a command in the image that `fields` name.

    >>> target_in_image({"run": "make"}, {"image": "gcc", "kubernetes": "prod"})
    ('kubernetes', {'run': 'make', 'image': 'gcc', 'connection': 'prod'})

    Raises:
        InvalidDocument: the fields contradict each other, or an option has no equivalent.
    """
    engine, *others = [name for name in ENGINES if fields.get(name)] or ["container"]
    if others:
        raise InvalidDocument([Problem(engine, "cannot be combined with kubernetes", "keep one")])
    if not fields.get("image"):
        raise InvalidDocument([Problem(engine, "needs an image", "add image: python:3.12-slim")])
    written = fields.get(engine) or {}
    if not isinstance(written, str | Mapping):
        hint = "write the name of a connection, or options such as {connection: NAME}"
        raise InvalidDocument([Problem(engine, "is neither a name nor a mapping", hint)])
    refused = MACHINE_OPTIONS | (_NOT_IN_KUBERNETES if engine == "kubernetes" else {})
    place = "a Kubernetes Job" if engine == "kubernetes" else "a container"
    InvalidDocument.raise_if_any(
        [
            Problem("host" if name == "labels" else name, f"does not apply in {place}", hint)
            for name, hint in refused.items()
            if name in command
        ]
    )
    options = {**command, "image": fields["image"]}
    if engine == "kubernetes" and (limits := _take_limits(options)):
        options["resources"] = {"limits": limits}
    return engine, options | ({"connection": written} if isinstance(written, str) else {**written})


def _take_limits(options: dict[str, Any]) -> dict[str, str]:
    """Remove `cpus` and `memory` from a command's options, and return them as Kubernetes limits."""
    cpus, memory = options.pop("cpus", None), options.pop("memory", None)
    return ({"cpu": str(cpus)} if cpus else {}) | ({"memory": f"{memory}Mi"} if memory else {})
