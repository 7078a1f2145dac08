"""A region whose release is older than 0.2.0 is refused until it has been upgraded."""

from types import SimpleNamespace

import pytest

from app.features.regions.links import RegionClient
from app.node.remote_clusters import ClusterRequestError
from engine.federation.members import Membership
from engine.federation.register import NO_BALLOT
from tests.engine.state.machine import Machine


class Region:
    """Responds to a status request with its version, and accepts every other request."""

    version = "0.1.4"

    async def request(self, _method, path, *_, **__):
        return {"version": self.version} if path == "/api/v1/cluster/status" else True


async def test_an_outdated_region_gets_no_messages_until_it_is_upgraded():
    machine, region = Machine(), Region()
    machine.save("region//us", connection="default/us")

    async def connect(_resource):
        return region

    links = RegionClient(machine.view, SimpleNamespace(calls=connect))
    await links.check_releases(["us"])
    with pytest.raises(ClusterRequestError, match=r"it runs 0\.1\.4: upgrade it to 0\.2\.0"):
        await links.accept("us", NO_BALLOT, Membership())

    region.version = "0.2.0"
    await links.check_releases(["us"])
    assert await links.accept("us", NO_BALLOT, Membership())
    assert links.refusals == {}
