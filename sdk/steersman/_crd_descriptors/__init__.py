"""The protobuf descriptors of a CustomResourceDefinition, which are made from its schema."""
