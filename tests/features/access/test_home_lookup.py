"""The request with which `chronosctl` finds the caller's home namespace."""

import httpx
import pytest
from typer.testing import CliRunner

from app.cli.main import app
from tests.kit.access import ADMIN, bearer, config_with_auth
from tests.kit.fixtures.cli import server


@pytest.mark.parametrize("limit", ["per_address", "per_caller"])
def test_looking_up_the_home_namespace_leaves_the_rate_limit_to_commands(tmp_path, limit):
    limits = {"per_address": "off", "per_caller": "off", limit: "3/h"}
    config = config_with_auth(str(tmp_path), server={"http": {"limits": limits}})
    with (
        server(tmp_path, config) as served,
        httpx.Client(base_url=f"{served.url}/api/v1/", headers=bearer(ADMIN)) as client,
    ):
        statuses = [client.get(path).status_code for path in ["auth/whoami", "jobs"] * 4]
        assert statuses == [200] * 6 + [429] * 2
        arguments = ["--url", served.url, "--api-key", ADMIN, "job", "get", "beat"]
        assert "home namespace is unknown" in CliRunner().invoke(app, arguments).stderr
