"""Tests that a real Alertmanager has exactly the alerts of the open incidents."""

from __future__ import annotations

import subprocess
from types import SimpleNamespace

import httpx
import pytest
from msgspec import structs

from app.features.notifications import FEATURE
from app.features.notifications.alertmanager_resender import AlertmanagerResender
from app.features.notifications.sending import Undelivered, backend_for
from engine.model.incident import NotificationReason
from engine.state.messages.cluster import ClaimLeadership
from engine.state.messages.incidents import RecordIncidents
from engine.state.messages.jobs import DeleteJob
from tests.kit.cluster import HTTP, cluster, free_ports, job, wait_for
from tests.kit.features.channels import JOB_NOTE
from tests.kit.features.notifier import NotifierScenario
from tests.kit.incidents import incident
from tests.kit.jobs import DAY, SECOND
from tests.kit.programs import require_program

CHANNEL = "channel/default/ops"


class Alertmanager:
    def __init__(self, folder):
        self._folder = folder
        self.url = f"http://127.0.0.1:{free_ports(1)[0]}"
        self.address = f"alertmanager+{self.url}"
        (folder / "config.yaml").write_text("route: {receiver: none}\nreceivers: [{name: none}]\n")

    def start(self):
        with (self._folder / "alertmanager.log").open("a") as log:
            self._process = subprocess.Popen(
                [
                    require_program("prometheus-alertmanager"),
                    f"--config.file={self._folder / 'config.yaml'}",
                    f"--storage.path={self._folder / 'alertmanager'}",
                    f"--web.listen-address={self.url.removeprefix('http://')}",
                    "--cluster.listen-address=",
                ],
                stdout=log,
                stderr=log,
            )
        wait_for(self._is_ready, what="Alertmanager is ready")

    def stop(self):
        self._process.terminate()
        self._process.wait(30)

    def restart(self):
        self.stop()
        self.start()

    def labels(self):
        """Return the labels of the firing alerts."""
        return [alert["labels"] for alert in HTTP.get(f"{self.url}/api/v2/alerts").json()]

    def _is_ready(self):
        try:
            return HTTP.get(f"{self.url}/-/ready", timeout=10).is_success
        except httpx.HTTPError:
            return False


@pytest.fixture
def alertmanager(tmp_path):
    server = Alertmanager(tmp_path)
    server.start()
    yield server
    server.stop()


@pytest.fixture
async def leader(api_node, client, alertmanager):
    """A node with an Alertmanager channel, on which a test records and sends incidents."""
    await client.post("/api/v1/channels", json={"name": "ops", "address": alertmanager.address})
    store, clock = api_node.store, api_node.services.clock
    store.apply(ClaimLeadership(node="chronos-1", nonce="test"))

    def record(record, reason=NotificationReason.OPENED, **changes):
        message = record.message(CHANNEL, reason, clock.now_us())
        record = structs.replace(record, messages=(*record.messages, message), **changes)
        store.apply(RecordIncidents(epoch=store.view.epoch, incidents=(record,)))
        return record

    return SimpleNamespace(
        now=clock.now_us(),
        record=record,
        send=lambda record: api_node.sender.send(record, record.messages[-1]),
        resend=lambda: AlertmanagerResender(store.view, clock, api_node.sender).resend(),
    )


@pytest.mark.external
@pytest.mark.delivery
async def test_open_incidents_fire_again_after_a_restart_however_old(leader, alertmanager):
    old = {"opened_us": leader.now - 40 * DAY, "job_name": "default/a"}
    records = [leader.record(incident(id=f"inc_{n}", **old)) for n in range(21)]
    leader.send(records[0])
    (labels,) = alertmanager.labels()
    assert labels == {"alertname": "Chronos_failed", "incident": "inc_0", "job_name": "default/a"}
    alertmanager.restart()
    assert alertmanager.labels() == []
    await leader.resend()
    assert labels in alertmanager.labels()
    assert len(alertmanager.labels()) == len(records)

    leader.record(records[0], NotificationReason.RESOLVED, resolved_us=leader.now)
    await leader.resend()
    assert labels not in alertmanager.labels()
    assert len(alertmanager.labels()) == len(records) - 1


@pytest.mark.external
async def test_an_alert_is_resolved_after_a_second_job_has_joined(leader, alertmanager):
    first = {"key": "failed:host", "jobs": ("job_a",), "jobs_total": 1, "opened_us": leader.now}
    opened = leader.record(incident(**first))
    leader.send(opened)
    assert len(alertmanager.labels()) == 1
    shared = {"jobs": ("job_a", "job_b"), "jobs_total": 2, "resolved_us": leader.now}
    leader.send(leader.record(opened, NotificationReason.RESOLVED, **shared))
    assert alertmanager.labels() == []


@pytest.mark.external
def test_only_an_urgent_notification_job_becomes_an_alert(alertmanager):
    send = backend_for(alertmanager.address)
    with pytest.raises(Undelivered, match="urgent") as caught:
        send(alertmanager.address, JOB_NOTE._replace(news=NotificationReason.RESOLVED))
    assert caught.value.is_final
    send(alertmanager.address, JOB_NOTE)
    assert [labels["alertname"] for labels in alertmanager.labels()] == ["Chronos_notification"]


@pytest.mark.external
@pytest.mark.cluster
def test_a_new_leader_restores_and_resolves_an_alert(tmp_path, alertmanager):
    with cluster(tmp_path, 3) as nodes:
        node = nodes.followers()[0]
        node.request(
            "POST", "/api/v1/channels", json={"name": "ops", "address": alertmanager.address}
        )
        failing = {"retry_policy": {"max_attempts": 1}, "schedule": "@every 2s"}
        document = job("a", f"{alertmanager.url}/missing", **failing)
        node.request("POST", "/api/v1/jobs", json=document)

        def is_delivered():
            incidents = node.request("GET", "/api/v1/incidents")["incidents"]
            return any(sent["delivered_at"] for found in incidents for sent in found["messages"])

        def job_alerts():
            return [labels for labels in alertmanager.labels() if "job_name" in labels]

        wait_for(lambda: is_delivered() and job_alerts(), what="the alert fires")
        before = job_alerts()
        alertmanager.restart()
        nodes.leader().kill()
        wait_for(lambda: job_alerts() == before, what="the new leader re-sends the alert")
        node.request("DELETE", "/api/v1/jobs/default/a")
        wait_for(lambda: not job_alerts(), what="the alert is resolved")


def test_an_incident_keeps_the_name_that_its_job_had_at_the_first_message():
    story = NotifierScenario("a")
    story.run("a", 500)
    story.round()
    story.round(3 * SECOND)
    story.log.ok(DeleteJob(id="job_a"))
    assert story.round() == [("ops", "resolved")]
    assert story.incident.job_name == "default/a"


async def test_nothing_is_loaded_or_resent_without_an_alertmanager_channel(api_node, client):
    (service,) = [service for service in FEATURE.services if "alertmanager" in service.name]
    for name, scheme in (("chat", "slack+http"), ("alerts", "alertmanager+http")):
        assert not service.when(api_node.store)
        await client.post(
            "/api/v1/channels", json={"name": name, "address": f"{scheme}://127.0.0.1"}
        )
    assert service.when(api_node.store)
