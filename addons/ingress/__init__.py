"""The ingress addon: requests from outside reach Services by host name and path, through nginx.

gRPC clients within the cluster get the addresses of pods from it, by xDS.

    routing/           Ingresses and routes of Gateways -> table, certificates and problems
        routing_table.py       builds the table. Pure.
        routes.py              routes as they are in the table
        annotations.py         options of ingress-nginx that are honoured
        path_patterns.py       regular expressions for paths
        cors.py, source_ranges.py    settings for the scripts with these names
    gateway_api/       Gateways and their routes
    backends.py        Services and EndpointSlices -> addresses
    xds/               the same for gRPC clients within the cluster
    controller.py      follows the objects, updates nginx, and reports problems
    engine.py          runs nginx, and gives it the table through a socket
    nginx_config.py    its configuration, which contains nothing that users write
    lua/               scripts that nginx runs for each request
        router.lua             chooses the backend
        entries.lua            the table, the addresses and the certificates
        gateway_rules.lua      conditions and filters of Gateways
        cors.lua               which pages of other origins may read responses
        source_ranges.lua      from which addresses requests may come
        request_counters.lua   counts requests, for metrics.py

nginx is never reloaded, so open connections last.
"""
