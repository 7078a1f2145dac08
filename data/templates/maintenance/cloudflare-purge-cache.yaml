category: maintenance
name: cloudflare-purge-cache
version: "1.1.0"
title: Cloudflare cache purge
description: >-
  Removes all cached files of a Cloudflare zone.
changes: >-
  The run fails unless the response reports success.
icon: cached
tags: [cloudflare, cdn, cache, untested]
documentation: https://developers.cloudflare.com/api/resources/cache/methods/purge/
variables:
  zone: {title: Zone, description: 32 hexadecimal digits., required: true, example: 023e105f4ecef8ad9ca31a8372d0c353, pattern: "[0-9a-f]{32}"}
  token: {type: secret, title: API token, description: Needs the Cache Purge permission., required: true}
  schedule: {type: cron, title: Schedule, default: "0 4 * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "https://api.cloudflare.com/client/v4/zones/{{zone}}/purge_cache"
    method: POST
    headers: {Content-Type: application/json}
    auth: {type: bearer, token: "{{token}}"}
    body: {purge_everything: true}
  timeout: 30s
  success_condition: "response.json.success"
