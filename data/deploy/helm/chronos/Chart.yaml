apiVersion: v2
name: chronos
description: A distributed cron with a web console.
type: application
version: 0.3.0-dev.0
appVersion: "0.3.0.dev0"
kubeVersion: ">=1.27-0"
