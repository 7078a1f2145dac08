"""Takes a snapshot of a node's volume, and deletes those older than the newest KEEP usable ones."""

import json
import os
import ssl
import sys
import urllib.request
from pathlib import Path

ACCOUNT = Path(os.environ["ACCOUNT"])
NAMESPACE = (ACCOUNT / "namespace").read_text()
API = f"{os.environ['API']}/apis/snapshot.storage.k8s.io/v1/namespaces/{NAMESPACE}/volumesnapshots"
OWNER = os.environ["OWNER"]


def ask(method, path="", body=None):
    """Send a request to the Kubernetes API server, and return its response."""
    headers = {
        "Authorization": f"Bearer {(ACCOUNT / 'token').read_text()}",
        "Content-Type": "application/json",
    }
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(API + path, data, headers, method=method)  # noqa: S310  # the API server
    trust = ssl.create_default_context(cafile=str(ACCOUNT / "ca.crt"))
    with urllib.request.urlopen(request, timeout=60, context=trust) as answer:  # noqa: S310  # the same
        return json.load(answer)


spec = {"source": {"persistentVolumeClaimName": os.environ["CLAIM"]}}
if os.environ["CLASS"]:
    spec["volumeSnapshotClassName"] = os.environ["CLASS"]
made = ask(
    "POST",
    body={
        "apiVersion": "snapshot.storage.k8s.io/v1",
        "kind": "VolumeSnapshot",
        "metadata": {"generateName": f"{OWNER}-", "labels": {"chronos-backup-of": OWNER}},
        "spec": spec,
    },
)
sys.stdout.write(f"{made['metadata']['name']}\n")
# Only usable snapshots count towards KEEP, so that a failed one never displaces a good one.
found = ask("GET", f"?labelSelector=chronos-backup-of%3D{OWNER}")["items"]
usable = [one for one in found if one.get("status", {}).get("readyToUse")]
kept = sorted(one["metadata"]["creationTimestamp"] for one in usable)[-int(os.environ["KEEP"]) :]
for old in found:
    if kept and old["metadata"]["creationTimestamp"] < kept[0]:
        ask("DELETE", f"/{old['metadata']['name']}")
