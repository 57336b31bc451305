"""The OpenAPI schema of a CustomResourceDefinition, and the pruning, defaults and validation that follow from it."""
