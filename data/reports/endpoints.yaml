title: Endpoints
description: The servers that jobs called, with their failures and durations.
period: 24h
queries:
  - {query: endpoint-totals, show: figures}
  - query: runs-by-endpoint
    title: Servers
    text: The servers with the most failures come first.
    table: endpoints
    limit: 200
