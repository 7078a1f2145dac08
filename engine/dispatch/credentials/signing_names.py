"""The service names with which requests to AWS hosts are signed.

They are listed here so that signing needs no extra. A test compares them with botocore's models.
"""

from __future__ import annotations

from typing import Final

_EXCEPTIONS: Final = {
    "account-access-runtime": "account-access",
    "agent-registry-control": "agent-registry",
    "agreement-marketplace": "aws-marketplace",
    "api.tunneling.iot": "IoTSecuredTunneling",
    "appconfigcloudextension": "appconfig",
    "appconfigdata": "appconfig",
    "appstream2": "appstream",
    "bedrock-agent": "bedrock",
    "bedrock-agent-runtime": "bedrock",
    "bedrock-agentcore-control": "bedrock-agentcore",
    "bedrock-data-automation": "bedrock",
    "bedrock-data-automation-runtime": "bedrock",
    "bedrock-runtime": "bedrock",
    "cassandra-streams": "cassandra",
    "catalog.marketplace": "aws-marketplace",
    "cloudhsmv2": "cloudhsm",
    "cloudsearchdomain": "cloudsearch",
    "cloudwatch-omni": "cloudwatch",
    "contact-lens": "connect",
    "credentialbroker-control": "credentialbroker",
    "data-ats.iot": "iotdata",
    "data-signer": "signer",
    "data.iot": "iotdata",
    "data.jobs.iot": "iot-jobs-data",
    "deployment-marketplace": "aws-marketplace",
    "discovery-marketplace": "aws-marketplace",
    "elb-proxy": "elasticloadbalancing",
    "email": "ses",
    "entitlement.marketplace": "aws-marketplace",
    "eventsv2": "events",
    "forecastquery": "forecast",
    "iam-toolbox": "iam",
    "identity-chime": "chime",
    "ivsrealtime": "ivs",
    "lambda-url": "lambda",
    "mail-manager": "ses",
    "media-pipelines-chime": "chime",
    "meetings-chime": "chime",
    "memory-db": "memorydb",
    "messaging-chime": "chime",
    "metering.marketplace": "aws-marketplace",
    "migrationhub-config": "mgh",
    "models-v2-lex": "lex",
    "oidc": "sso-oauth",
    "participant.connect": "execute-api",
    "partnercentral-analytics": "partnercentral",
    "partnercentral-prm": "partnercentral",
    "personalize-events": "personalize",
    "personalize-runtime": "personalize",
    "pinpoint": "mobiletargeting",
    "portal.sso": "awsssoportal",
    "reporting-marketplace": "aws-marketplace",
    "runtime-v2-lex": "lex",
    "s3-control": "s3",
    "servicecatalog-appregistry": "servicecatalog",
    "sms-voice.pinpoint": "sms-voice",
    "voice-chime": "chime",
}
"""The endpoint prefixes whose last label is not the signing name."""


def signing_name(prefix: str) -> str:
    """Return the signing name for the part of a host name that precedes the region.

    >>> signing_name("bedrock-runtime-fips"), signing_name("x1.execute-api")
    ('bedrock', 'execute-api')
    """
    labels = [label.removesuffix("-fips") for label in prefix.split(".")]
    if labels[-1] == "dualstack" and len(labels) > 1:
        labels.pop()
    if ".".join(labels).endswith("-ats.iot"):  # the data endpoint of one account
        return "iotdata"
    for count in (3, 2, 1):
        if name := _EXCEPTIONS.get(".".join(labels[-count:])):
            return name
    return labels[-1]
