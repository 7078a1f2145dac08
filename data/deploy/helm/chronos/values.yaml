# helm install chronos data/deploy/helm/chronos --set image.repository=registry.example.org/chronos

image:
  repository: chronos      # the repository to which you pushed the image
  tag: ""                  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []          # [{name: registry}]

# Three nodes survive the loss of one, and five the loss of two. More nodes are not faster. Add or remove one at a time,
# and after `helm upgrade` delete the old pods one by one, because nodes ignore peers with a different member list.
nodes: 3

# Settings for all nodes; see docs/reference/configuration.md. The chart sets names, addresses and directories.
config: {}
#  history: {retention: {keep: 90d}}

# Additional environment variables and volumes for the nodes, such as secrets that `config` refers to.
env: []
volumes: []
volumeMounts: []

# A Secret whose key `raft` has at least 16 random characters, with which the nodes authenticate each other. If empty,
# the chart generates one at the first install. Set it if manifests are rendered offline, for example by Argo CD.
raftSecret: ""

tls:
  # A Secret of type kubernetes.io/tls, for example from cert-manager, for the REST API and the console. The certificate
  # must be valid for RELEASE.NAMESPACE.svc and for every host name that clients use.
  secret: ""
  ca: ca.crt               # the Secret's key with the CA certificate; "" for a publicly trusted CA

storage:
  size: 10Gi               # a million runs with short responses take 0.3 GB
  class: ""                # "" is the default class; use SSDs, because each run waits for a flush on a majority of nodes

resources:                 # 1 to 2.5 KB of memory for each job
  requests: {cpu: 250m, memory: 512Mi}
  limits: {memory: 2Gi}    # no CPU limit, because a throttled node loses its leadership

# Spreads the pods over zones and machines. With DoNotSchedule, a pod stays pending instead of sharing one.
spread: {zones: ScheduleAnyway, machines: ScheduleAnyway}
nodeSelector: {}
tolerations: []
priorityClassName: ""

serviceAccount: ""         # the nodes' service account, for jobs that authenticate with it; if empty, no token is mounted

console:
  enabled: true
  resources:
    requests: {cpu: 100m, memory: 384Mi}
    limits: {memory: 1Gi}

networkPolicy:
  enabled: true
  # Clients outside this namespace that may reach the REST API and the console, such as an ingress or Prometheus. Only
  # nodes can reach the Raft port. To limit what jobs may call, see docs/security/egress.md.
  from: []
#    - namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: ingress-nginx}}

# Creates the scrape configuration and alerts for Prometheus Operator, and the dashboard for Grafana's sidecar.
monitoring:
  enabled: false
  labels: {}               # the labels that your Prometheus selects, such as {release: prometheus}

# Takes CSI snapshots of one node's volume. A snapshot contains all of the cluster's data, including the key that
# encrypts its secrets.
backup:
  schedule: ""             # for example "0 3 * * *"; "" disables snapshots
  keep: 7
  class: ""                # the VolumeSnapshotClass; "" is the driver's default

clusterDomain: cluster.local
