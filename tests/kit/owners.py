"""Which parts of the public interface belong to which feature, so that a feature can be deleted.

A feature counts as deleted when both its source folder and its test folder are gone. The checks of
the released interface and of the manual then ignore what it owned, and nothing else.

`python -m tests.kit.owners` records the owners. Adding or deleting a feature does not require it.
"""

import json
import re
from functools import cache

from app.api.router import flatten
from app.feature import features
from engine.model.kinds import KINDS
from tests.generators import client_calls
from tests.kit.cluster import ROOT
from tests.kit.releases import FOLDER

RECORD = FOLDER / "owners.json"


@cache
def deleted_features():
    """Return the recorded names of each deleted feature."""
    return {
        feature: names
        for feature, names in json.loads(RECORD.read_text(encoding="utf-8")).items()
        if not any(any(ROOT.glob(f"{top}/features/{feature}/*.py")) for top in ("app", "tests"))
    }


def was_deleted(text):
    """Return whether a text begins with a name or a path that belonged to a deleted feature."""
    text = text.replace("AsyncClient", "Client") + " "
    return any(
        text.startswith((f"app/features/{feature}/", *(f"{name} " for name in names)))
        for feature, names in deleted_features().items()
    )


def owned_names(feature):
    """Return a feature's routes, commands, pages and metrics, as the recordings name them."""
    names = {f"chronosctl {name}" for command in feature.commands for name in command.names}
    names |= {f"/{page}" for page in feature.pages}
    for module in ROOT.joinpath(*feature.package.split(".")).rglob("*.py"):
        names.update(re.findall(r'MetricFamily\(\s*"(\w+)"', module.read_text(encoding="utf-8")))
    for routes in feature.routes:
        for route in flatten(feature.resolve(routes.ref)):
            path = route.path_format
            if not (hasattr(route, "dependant") and route.include_in_schema):
                path = re.sub(r"\{\w+\}", "{}", path)
            methods = getattr(route, "methods", ["WEBSOCKET"]) or ["ANY"]
            names.update(f"{method} {path}" for method in methods)
    return names


def _sdk_names(document, without=()):
    """Return the calls and types that the SDK would have without some routes."""
    paths = {
        path: {
            verb: call for verb, call in calls.items() if f"{verb.upper()} {path}" not in without
        }
        for path, calls in document["paths"].items()
    }
    paths = {path: calls for path, calls in paths.items() if calls}
    api = client_calls.Api(document | {"paths": paths})
    client_calls.calls_text(api, is_async=False)  # finds the types that the calls use
    types = re.findall(r"^(?:class )?([A-Z]\w+)\b", client_calls.types_text(api), re.MULTILINE)
    names = {f"chronos_client.types > {name}" for name in types}
    names |= {f"Client() > {kind.plural}" for kind in api.kinds}
    for call in api.calls:
        if call.group:
            group = f"Client() > {call.group}"
            names |= {group, f"{group} > {call.name}()", f"{group} > {call.standard_name}()"}
        else:
            names |= {f"chronos_client{part} > Client > {call.name}()" for part in ("", ".client")}
    return names


def record():
    """Record the current owners, and keep the names that disappeared with a deleted feature."""
    document = json.loads(client_calls.DOCUMENT.read_text(encoding="utf-8"))
    sdk, owners = _sdk_names(document), {}
    # Every kind has this route, even if a feature replaces it, as `access` does for keys.
    creating = {f"POST /api/v1/{kind.plural}" for kind in KINDS.values()}
    for feature in features():
        names = owned_names(feature)
        names |= sdk - _sdk_names(document, without=names - creating)
        owners[feature.package.rpartition(".")[2]] = names
    existing = set().union(*owners.values())
    owners |= {feature: set(names) - existing for feature, names in deleted_features().items()}
    # A name covers those below it, such as the calls of a group.
    text = json.dumps(
        {
            feature: sorted(name for name in names if name.rpartition(" > ")[0] not in names)
            for feature, names in sorted(owners.items())
        },
        indent=0,
    )
    RECORD.write_text(text + "\n", encoding="utf-8")


if __name__ == "__main__":
    record()
