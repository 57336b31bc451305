"""The routing table: routes, options and certificates, as Ingresses and Gateways describe them."""
