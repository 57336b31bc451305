"""Expressions in CEL, with Kubernetes' field names and functions, checked against the types of our messages.

    environment.py       compiles expressions, and evaluates them
    field_names.py       message types whose fields have Kubernetes' names, for the same bytes
    object_literals.py   the types in `Object{spec: Object.spec{replicas: 3}}`
    lowering.py          maps the fields of manifests to those of messages
    cost.py              bounds the time of an evaluation before it begins
    functions/           Kubernetes' functions: quantity(), url(), ip(), find(), authorizer...

Needs the extra `server`.
"""
