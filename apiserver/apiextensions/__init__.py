"""Custom resources: every apiserver process follows the CustomResourceDefinitions and serves their kinds.

    definitions.py   adds, replaces and removes the registries of the kinds
    services.py      the gRPC handlers; a call for an unknown kind waits until all definitions have been seen
    strategy.py      defaults, pruning and validation by the schema
    migration.py     moves stored values into the fields of a changed schema
    conversion.py    asks the webhook that converts objects between versions
    versioned_storage.py   shows all objects in one version

The definition itself is checked in `strategies/custom_resource_definition.py`.
"""
