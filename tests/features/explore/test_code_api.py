"""Tests that a node compares runs by their stored code, and offers their outputs as groups."""

import hashlib
import io

import pytest

from engine.files.code_archive import LOCK, NewMember, write_archive
from tests.kit.features.changes import Job
from tests.kit.features.files import upload

pytestmark = pytest.mark.slow


async def stored_code(client, pandas):
    lock = f'[[packages]]\nname = "pandas"\nversion = "{pandas}"\n'
    write_archive(archive := io.BytesIO(), [NewMember(LOCK, lock.encode())])
    digest = hashlib.sha256(archive.getvalue()).hexdigest()
    assert (await upload(client, archive.getvalue(), digest=digest)).is_success
    return {"digest": digest}


async def test_the_package_of_the_runs_with_a_low_metric_is_named(api_node, client):
    job = Job(api_node, client)
    document = {"name": "load", "schedule": "@yearly", "command": "load", "inputs": {"area": "eu"}}
    for method, path, pandas, auc in (
        ("POST", "jobs", "2.2", 0.9),
        ("PUT", "jobs/default/load", "3.0", 0.6),
    ):
        code = await stored_code(client, pandas)
        await job.call(method, path, document | {"code": code})
        for _ in range(8):
            await job.run(inputs={"area": "us"}, auc=auc, model="forest")
    assert api_node.history.wait_for(api_node.store.index, 60)
    api_node.export()
    view = {"view": {"measure": "metric:auc"}}
    found = await job.call("POST", "explore/selection", view | {"selection": {"value": [0, 0.7]}})
    (lead,) = found["differences"]
    assert lead["text"] == f"code is {code['digest'][:4]}"
    assert lead["same_runs"][:2] == ["package pandas is 3.0", "version is 2"]
    names = await job.call("POST", "explore/metrics", view)
    assert names == {"metrics": ["auc"], "outputs": ["model"], "inputs": ["area"]}
