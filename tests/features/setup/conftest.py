import pytest

from tests.kit.cluster import wait_for
from tests.kit.machines import open_site


@pytest.fixture
def site(tmp_path):
    with open_site(tmp_path) as opened:
        yield opened


@pytest.fixture
def nodes(site):
    first = site.machine("n1").init()
    for name in ("n2", "n3"):
        site.machine(name).join(first.printed_token()).wait_until_healthy()
    wait_for(lambda: len(first.voters()) == 3)
    return site.machines[:]


@pytest.fixture(autouse=True)
def own_client_settings(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path / "config"))
