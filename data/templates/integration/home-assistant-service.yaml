category: integration
name: home-assistant-service
version: "1.0.0"
title: Home Assistant action
description: >-
  Calls a Home Assistant action, such as turning off a switch. The run does not check that the
  entity exists or has changed.
icon: home
tags: [home-assistant, iot, starts-only, untested]
documentation: https://developers.home-assistant.io/docs/api/rest/
variables:
  home_url: {type: url, title: Home Assistant, required: true, example: "http://homeassistant.local:8123"}
  token: {type: secret, title: Long-lived access token, required: true}
  domain: {title: Domain, default: switch, pattern: "[a-z_]+"}
  service: {title: Action, default: turn_off, pattern: "[a-z_]+"}
  entity: {title: Entity, required: true, example: switch.office_heater, pattern: "[a-z_]+\\.[a-z0-9_]+"}
  schedule: {type: cron, title: Schedule, default: "0 22 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{home_url}}/api/services/{{domain}}/{{service}}"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {entity_id: "{{entity}}"}
  timeout: 15s
  missed_run_policy: ignore
