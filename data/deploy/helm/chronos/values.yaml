# helm install chronos data/deploy/helm/chronos --set image.repository=registry.example.org/chronos

image:
  repository: chronos      # the repository to which you pushed the image
  tag: ""                  # defaults to the chart's appVersion
  pullPolicy: IfNotPresent
  pullSecrets: []          # [{name: registry}]

# Three nodes survive the loss of one, and five the loss of two. More nodes are not faster. Add any number at once,
# but keep a majority when you remove some; see docs/getting-started/install.md#change-the-number-of-nodes.
nodes: 3

# Settings for all nodes; see docs/reference/configuration.md. The chart sets names, addresses and directories.
config: {}
#  history: {retention: {keep: 90d}}

# Additional environment variables and volumes for the nodes, such as secrets that `config` refers to.
env: []
envFrom: []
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
affinity: {}
priorityClassName: ""
podLabels: {}
podAnnotations: {}
# `console` and `workers` accept the six values above too. They inherit only nodeSelector and tolerations.

podSecurityContext: {}     # if set, replaces that of all pods, which run as user 10001
terminationGracePeriodSeconds: 360  # keep it a minute above dispatcher.commands.drain_timeout

serviceAccount: ""         # the nodes' service account, for jobs that authenticate with it; if empty, no token is mounted

console:
  enabled: true
  env: []
  resources:
    requests: {cpu: 100m, memory: 384Mi}
    limits: {memory: 1Gi}

# A pool of workers, which run command jobs.
workers:
  enabled: false
  keySecret: ""            # a Secret whose key `key` is an API key with the role `worker`
  replicas: 1
  autoscaled: false        # leaves the number of replicas to an autoscaler, and lets the nodes' serviceAccount set it
  labels: {}               # the labels by which jobs select these workers; {pool: default} if empty
  concurrency: 16          # commands per worker
  image: ""                # an image built from that of the nodes, with the programs that your commands need
  terminationGracePeriodSeconds: 360  # running commands get 20 seconds less to finish
  serviceAccount: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
  env: []
  envFrom: []
  volumes: []
  volumeMounts: []

ingress:
  enabled: false           # also add the ingress controller to networkPolicy.from
  className: ""
  apiHost: ""
  consoleHost: ""
  tlsSecret: ""            # a certificate for these hosts
  annotations: {}          # with tls.secret, add the annotation that makes your controller use HTTPS for its backends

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

# Starts the cluster from a backup or a snapshot, once; see docs/operations/backup-and-restore.md#restore-in-kubernetes.
restore:
  backup: ""               # s3://BUCKET/PREFIX, or a path under one of volumeMounts
  at: ""                   # a point in time of that backup; "" is the latest
  chain: ""                # the chain to restore, if several clusters wrote to that backup
  repeatRuns: false        # whether the runs that followed `at` may run again
  keySecret: ""            # a Secret with the entry `recovery-key`, or else `secrets.key`
  env: []                  # variables for the restore only, such as AWS_ACCESS_KEY_ID
  snapshot: ""             # the VolumeSnapshot from which you created the volume of pod 0

clusterDomain: cluster.local
