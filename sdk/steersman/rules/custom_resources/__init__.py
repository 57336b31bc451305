"""Custom resources: what follows from a CustomResourceDefinition.

service_names.py   names of the protobuf package, messages and service of a version
proto_file.py      the messages and the service, made from the schema; keeps the numbers of fields
status_files.py    those files in the status of a definition
schema.py          the schema itself: checks, and the type that protobuf has for a value
definition.py      the rules of CustomResourceDefinitions, and their status
pruning.py         removal of nulls and unknown fields
defaults.py        defaults, in messages
validation.py      validation of objects
expressions.py     rules in CEL
rule_values.py     values as those rules see them
paths.py           paths of fields in definitions
"""
