# The events that the fictional storefront sends to the trigger new-orders.
{id: "10231", type: com.example.order.placed, data: {order: A-10231, item: Rain jacket, total: 129}}
---
{id: "10232", type: com.example.order.placed, data: {order: A-10232, item: Trail map, total: 12}}
---
{id: "10233", type: com.example.order.placed, data: {order: A-10233, item: Two-person tent, total: 349}}
---
{id: "10234", type: com.example.order.placed, data: {order: A-10234, item: Gift card, test: true}}
---
{id: "10235", type: com.example.order.placed, data: {order: A-10235, item: Wool socks, total: 24}}
---
{id: "10236", type: com.example.order.placed, data: {order: A-10236, item: Head torch, total: 45}}
