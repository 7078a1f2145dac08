category: data-pipeline
name: postgrest-function
version: "1.1.0"
title: Postgres function through PostgREST
description: >-
  Calls a PostgreSQL function through PostgREST or Supabase, with one argument named batch. The run
  fails if the function raises an error.
changes: >-
  Adds the API key that Supabase requires.
icon: function
tags: [postgres, postgrest, supabase, sql, untested]
documentation: https://docs.postgrest.org/en/stable/references/api/functions.html
variables:
  postgrest_url: {type: url, title: PostgREST, description: "For Supabase: https://<project>.supabase.co/rest/v1", required: true, example: "https://db-api.example.org"}
  token: {type: secret, title: JWT, description: Its role must be allowed to execute the function., required: true}
  api_key: {type: secret, title: Supabase API key, description: Leave empty for self-hosted PostgREST.}
  db_schema: {title: Schema, default: public, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  function: {title: Function, required: true, example: refresh_sales, pattern: "[A-Za-z_][A-Za-z0-9_]*"}
  batch: {type: integer, title: Value of the batch argument, default: 1000, min: 1, max: 1000000}
  patience: {type: duration, title: Timeout, default: 5m, min: 1s, max: 6h}
  schedule: {type: cron, title: Schedule, default: "*/15 * * * *"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{postgrest_url}}/rpc/{{function}}"
    method: POST
    headers:
      Content-Type: application/json
      apikey: "{{api_key}}"
      Content-Profile: "{{db_schema}}"
      Prefer: return=minimal
    auth: {type: bearer, token: "{{token}}"}
    body: {batch: "{{batch}}"}
  timeout: "{{patience}}"
