category: monitoring
name: demo-service-check
version: "1.0.0"
title: Service check (demo)
description: "Checks that one of the company's services responds. {note}"
icon: health_and_safety
variables:
  url: {type: url, title: URL, required: true, example: "https://shop.example.com/health"}
job:
  description: Checks that the service responds.
  schedule: "*/15 * * * *"
  webhook: {url: "{{url}}", method: GET}
  timeout: 30s
  retry_policy: {max_attempts: 1}
---
category: monitoring
name: demo-service-check
version: "1.1.0"
title: Service check (demo)
description: "Checks that one of the company's services responds. {note}"
icon: health_and_safety
variables:
  url: {type: url, title: URL, required: true, example: "https://shop.example.com/health"}
job:
  description: Checks that the service responds.
  schedule: "*/15 * * * *"
  webhook: {url: "{{url}}", method: GET}
  timeout: 10s
  retry_policy: {max_attempts: 3}
