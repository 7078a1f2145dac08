apiVersion: v2
name: chronos
description: A distributed cron with a web console.
type: application
version: 0.1.4
appVersion: "0.1.4"
kubeVersion: ">=1.27-0"
