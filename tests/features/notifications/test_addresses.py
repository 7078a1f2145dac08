"""Tests that a mistyped scheme is refused when a channel is saved, and only then."""

import pytest

from app.features.notifications.sending import CHANNEL_BACKENDS, FALLBACK_BACKEND
from engine.model.kinds.channel import SCHEMES, scheme_error
from engine.state.messages.resources import ApplyResources, Draft


@pytest.mark.parametrize(
    ("scheme", "meant"), [("smpt", "smtp"), ("HTPS", "https"), ("chat+https", "+https")]
)
async def test_the_api_refuses_a_mistyped_scheme(client, scheme, meant):
    channel = {"name": "ops", "address": f"{scheme}://ann:canary@127.0.0.1"}
    response = await client.post("/api/v1/channels", json=channel)
    assert response.status_code == 400
    assert f"{meant}://?" in response.text
    assert "canary" not in response.text


async def test_a_stored_channel_with_a_mistyped_scheme_can_be_read_and_edited(api_node, client):
    keyring = api_node.services.context.keyring
    await keyring.ready()
    sealed = {"address": keyring.seal("smpt://127.0.0.1", "channel/default/ops.address")}
    body = {"where": "smpt"}
    draft = Draft(kind="channel", namespace="default", name="ops", body=body, sealed=sealed)
    api_node.store.apply(ApplyResources(save=(draft,)))
    stored = (await client.get("/api/v1/channels/ops")).json()["data"]
    edited = await client.put("/api/v1/channels/ops", json=stored | {"description": "Operators"})
    assert edited.status_code == 200, edited.text


def test_the_built_in_schemes_are_those_of_the_backends():
    built_in = {name for name in CHANNEL_BACKENDS.names() if not CHANNEL_BACKENDS.is_added(name)}
    assert built_in == {*SCHEMES, FALLBACK_BACKEND}


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore::DeprecationWarning")  # from Apprise's imports
def test_no_scheme_of_apprise_is_refused():
    plugins = pytest.importorskip("apprise.plugins")
    schemes = plugins.N_MGR.schemas()
    assert len(schemes) > 100
    assert [scheme for scheme in schemes if scheme_error(f"{scheme}://a")] == []
