category: maintenance
name: kubernetes-scale-deployment
version: "1.0.0"
title: Scale a Kubernetes deployment
description: >-
  Sets a deployment's number of replicas. Use two jobs to scale down at night and up in the morning.
  The run does not wait for the result.
icon: open_in_full
tags: [kubernetes, scale, cost, starts-only, untested]
documentation: https://kubernetes.io/docs/reference/kubernetes-api/workload-resources/deployment-v1/#patch-partially-update-scale-of-the-specified-deployment
variables:
  api_server: {type: url, title: API server, description: The Chronos nodes must trust its certificate., required: true, example: "https://k8s.example.org:6443"}
  token: {type: secret, title: Service account token, description: Needs permission to patch deployments/scale., required: true}
  kube_namespace: {title: Kubernetes namespace, default: default, pattern: "[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?"}
  deployment: {title: Deployment, required: true, example: preview-web, pattern: "[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?"}
  replicas: {type: integer, title: Replicas, default: 0, min: 0, max: 1000}
  schedule: {type: cron, title: Schedule, default: "0 19 * * 1-5"}
  timezone: {title: Time zone, description: "An IANA name, such as Europe/Berlin.", default: UTC, pattern: "[A-Za-z0-9_+/-]+"}
job:
  schedule: "{{schedule}}"
  timezone: "{{timezone}}"
  webhook:
    url: "{{api_server}}/apis/apps/v1/namespaces/{{kube_namespace}}/deployments/{{deployment}}/scale"
    method: PATCH
    headers: {Content-Type: application/merge-patch+json}
    auth: {type: bearer, token: "{{token}}"}
    body: {spec: {replicas: "{{replicas}}"}}
  timeout: 30s
