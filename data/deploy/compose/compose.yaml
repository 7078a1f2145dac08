# Three nodes and the console on one machine; see docs/getting-started/install.md#docker-compose.
#
#   docker compose up --build --detach --wait
#
# The console is on http://127.0.0.1:8501, the nodes on ports 8081 to 8083. Nothing else is reachable from outside.

name: chronos

x-container: &container
  image: ${CHRONOS_IMAGE:-chronos}
  build: {context: ../../.., dockerfile: data/deploy/container/Containerfile}
  restart: unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck: {test: [CMD, healthy], interval: 5s, start_period: 60s}  # images built by Podman have no health check

x-node: &node
  <<: *container
  environment:
    CHRONOS_CLUSTER__RAFT__PEERS: chronos-1:7000,chronos-2:7000,chronos-3:7000
    CHRONOS_CLUSTER__RAFT__SECRET_FILE: /run/chronos/raft
    CHRONOS_METRICS__PROMETHEUS__PUBLIC: "true"  # for the profile `monitoring`
  # Additional settings for all nodes, such as CHRONOS_HISTORY__RETENTION__KEEP=90d.
  env_file: [{path: chronos.env, required: false}]
  depends_on: {secret: {condition: service_completed_successfully}}
  # When stopped, a node finishes its attempts in progress and transfers leadership.
  stop_grace_period: 6m

services:
  # At the first start, generates the secret with which the nodes authenticate each other.
  secret:
    <<: *container
    restart: "no"
    network_mode: none
    healthcheck: {disable: true}
    entrypoint: [sh, -c, "umask 077; cd /var/lib/chronos; test -s raft || head -c 32 /dev/urandom | base64 > raft"]
    command: []
    volumes: ["secret:/var/lib/chronos"]

  chronos-1:
    <<: *node
    hostname: chronos-1
    command: [serve, --node-id, chronos-1, --http, "chronos-1:8080", --raft, "chronos-1:7000"]
    networks: {default: {aliases: [nodes]}}
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["node-1:/var/lib/chronos", "secret:/run/chronos:ro"]

  chronos-2:
    <<: *node
    hostname: chronos-2
    command: [serve, --node-id, chronos-2, --http, "chronos-2:8080", --raft, "chronos-2:7000"]
    networks: {default: {aliases: [nodes]}}
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["node-2:/var/lib/chronos", "secret:/run/chronos:ro"]

  chronos-3:
    <<: *node
    hostname: chronos-3
    command: [serve, --node-id, chronos-3, --http, "chronos-3:8080", --raft, "chronos-3:7000"]
    networks: {default: {aliases: [nodes]}}
    ports: ["127.0.0.1:8083:8080"]
    volumes: ["node-3:/var/lib/chronos", "secret:/run/chronos:ro"]

  console:
    <<: *container
    command: [console, --http, "0.0.0.0:8501", --url, "http://nodes:8080"]  # whichever node is up
    environment: {STREAMLIT_BROWSER_SERVER_ADDRESS: localhost}  # prevents a lookup of the public address
    ports: ["127.0.0.1:8501:8501"]

  # docker compose --profile monitoring up --detach: Grafana on http://127.0.0.1:3000
  prometheus:
    image: docker.io/prom/prometheus:v3.5.0
    profiles: [monitoring]
    restart: unless-stopped
    configs: [{source: prometheus, target: /etc/prometheus/prometheus.yml}]
    volumes: ["../prometheus/alerts.yaml:/etc/prometheus/alerts.yaml:ro", "prometheus:/prometheus"]

  grafana:
    image: docker.io/grafana/grafana:12.1.1
    profiles: [monitoring]
    restart: unless-stopped
    environment: {GF_AUTH_ANONYMOUS_ENABLED: "true"}  # viewing needs no login, but editing does
    ports: ["127.0.0.1:3000:3000"]
    configs:
      - {source: datasource, target: /etc/grafana/provisioning/datasources/chronos.yaml}
      - {source: dashboards, target: /etc/grafana/provisioning/dashboards/chronos.yaml}
    volumes: ["../grafana:/var/lib/grafana/dashboards:ro", "grafana:/var/lib/grafana"]

configs:
  prometheus:
    content: |
      rule_files: [alerts.yaml]
      scrape_configs:
        - job_name: chronos
          scrape_interval: 15s
          static_configs: [{targets: ["chronos-1:8080", "chronos-2:8080", "chronos-3:8080"]}]
  datasource:
    content: |
      apiVersion: 1
      datasources:
        - {name: Prometheus, type: prometheus, url: "http://prometheus:9090", isDefault: true, jsonData: {timeInterval: 15s}}
  dashboards:
    content: |
      apiVersion: 1
      providers: [{name: chronos, options: {path: /var/lib/grafana/dashboards}}]

volumes:
  secret:
  node-1:
  node-2:
  node-3:
  prometheus:
  grafana:
