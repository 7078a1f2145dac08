apiVersion: v2
name: chronos
description: A distributed cron with a web console.
type: application
version: 0.1.2
appVersion: "0.1.2"
kubeVersion: ">=1.27-0"
