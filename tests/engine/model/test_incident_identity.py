"""Tests for the keys of incidents, which must stay those of earlier releases."""

import pytest

from engine.model.incident_identity import IncidentIdentity, Topic
from engine.state.migrations.incident_keys import identity_from_key
from tests.kit.incidents import incident

HASH, ROUTE, RULE = "0123456789abcdef", "fedcba9876543210", "rule/etl/night"
RELEASED_KEYS = {
    "failed:job_a": {"job": "job_a"},
    "failed:job_a.load": {"job": "job_a.load"},
    f"failed:{HASH}:job_a#2": {"fingerprint": HASH, "job": "job_a", "part": 2},
    f"failed:{HASH}@etl/{ROUTE}#3": {
        "fingerprint": HASH,
        "namespace": "etl",
        "route": ROUTE,
        "part": 3,
    },
    "failed:api.example:443": {"subject": "api.example:443"},
    "failed:etl/mq@etl": {"subject": "etl/mq", "namespace": "etl"},
    "failed:[::1]:80@etl": {"subject": "[::1]:80", "namespace": "etl"},
    f"failed:db:5432:{HASH}@etl": {"subject": "db:5432", "fingerprint": HASH, "namespace": "etl"},
    f"lost:overlap:{HASH}:job_a": {
        "topic": Topic.LOST,
        "subject": "overlap",
        "fingerprint": HASH,
        "job": "job_a",
    },
    "missed": {"topic": Topic.MISSED},
    "heartbeats@etl": {"topic": Topic.HEARTBEATS, "namespace": "etl"},
    "paused:job_a": {"topic": Topic.PAUSED, "job": "job_a"},
    "canary:job_a": {"topic": Topic.CANARY, "job": "job_a"},
    f"warning:{HASH}@etl": {"topic": Topic.WARNING, "fingerprint": HASH, "namespace": "etl"},
    "experiment:slow@etl": {"topic": Topic.EXPERIMENT, "subject": "slow", "namespace": "etl"},
    f"not_done:{RULE}:job_a": {"topic": Topic.NOT_DONE, "rule": RULE, "job": "job_a"},
    f"not_done:{RULE}:1800000000000000@etl": {
        "topic": Topic.NOT_DONE,
        "rule": RULE,
        "subject": "1800000000000000",
        "namespace": "etl",
    },
    f"long:{RULE}:exec_1": {"topic": Topic.LONG, "rule": RULE, "subject": "exec_1"},
    f"budget:{RULE}:job_a": {"topic": Topic.BUDGET, "rule": RULE, "job": "job_a"},
    f"budget:{RULE}:cost:cloud": {"topic": Topic.COST, "rule": RULE, "subject": "cloud"},
    f"forecast:{RULE}:": {"topic": Topic.FORECAST, "rule": RULE},
    f"forecast:{RULE}:2027-01-04": {"topic": Topic.FORECAST, "rule": RULE, "subject": "2027-01-04"},
    "finding:fnd_1@etl": {"topic": Topic.ANOMALY, "subject": "fnd_1", "namespace": "etl"},
    "approval:exec_1:ok:job_a": {"topic": Topic.APPROVAL, "subject": "exec_1:ok", "job": "job_a"},
    "alarm:long_wait:etl:a@etl#2": {
        "topic": Topic.ALARM,
        "alarm_code": "long_wait",
        "namespace": "etl",
        "subject": "a@etl#2",
    },
    "alarm:a notification to ops: refused": {
        "topic": Topic.ALARM_TEXT,
        "alarm_code": "channel_failing",
        "subject": "a notification to ops: refused",
    },
    "test": {"topic": Topic.OTHER, "subject": "test"},
}


@pytest.mark.parametrize(("key", "fields"), RELEASED_KEYS.items())
def test_a_released_key_and_its_identity_convert_to_each_other(key, fields):
    identity = IncidentIdentity(**{"topic": Topic.FAILED} | fields)
    assert identity.key == key
    assert identity_from_key(key, ("job_a", "job_a.load")) == identity


def test_a_recorded_identity_is_not_derived_from_the_key():
    identity = IncidentIdentity(topic=Topic.FAILED, subject=HASH)
    assert incident(key=identity.key, recorded_identity=identity).identity == identity


def test_the_outage_of_a_host_does_not_include_its_other_ports():
    host = IncidentIdentity(topic=Topic.FAILED, subject="db")
    assert host.replace(fingerprint=HASH, namespace="etl").is_case_of(host)
    assert not host.replace(subject="db:5432").is_case_of(host)
