"""Kinds from proto files."""

from __future__ import annotations

import pytest
from steersman.custom_resources import proto
from steersman.custom_resources.kind import kinds_of
from steersman.messages import codec, exact_values
from steersman.rules.validation import custom_resource_definition as rules

HEAD = """syntax = "proto3";
package example.com.v1;
import "google/protobuf/timestamp.proto";
import "steersman/meta/v1/annotations.proto";
import "steersman/meta/v1/object_meta.proto";
service Tabs {
  option (steersman.meta.v1.resource) = {group: "example.com" version: "v1" kind: "Tab" plural: "tabs"};
}
"""
TAB = "message Tab { steersman.meta.v1.ObjectMeta metadata = 1; Spec spec = 2; }\n"


def test_fields_keep_the_numbers_and_types_of_the_file() -> None:
    source = HEAD + TAB + "message Spec { Inner one = 7; map<string, Inner> many = 5; repeated int32 sizes = 9; }\n"
    made = proto.definition(source + "message Inner { string long_name = 3; }", "tab.proto")
    rules.default(made)
    rules.complete_status(made)
    assert rules.validate(made) + rules.number_conflicts(made) == []
    [kind] = kinds_of(made)
    data = {"spec": {"one": {"longName": "a"}, "many": {"k": {"longName": "b"}}, "sizes": [1]}}
    spec = kind.message.DESCRIPTOR.fields_by_name["spec"].message_type
    shown = [field for field in spec.fields if not exact_values.is_hidden(field)]
    assert {field.name: field.number for field in shown} == {"one": 7, "many": 5, "sizes": 9}
    assert spec.fields_by_name["one"].message_type.fields_by_name["long_name"].number == 3
    assert codec.encode(codec.decode(kind.message, data)) == data


@pytest.mark.parametrize(
    ("source", "text"),
    [
        ("syntax = ", "the protobuf compiler refuses the file"),
        (HEAD.replace("example.com.v1;", "other.v1;") + TAB + "message Spec {}", "the package must be example.com.v1"),
        (HEAD.replace("service Tabs", "service Others") + TAB + "message Spec {}", "must be called Tabs"),
        (HEAD, "there is no message example.com.v1.Tab"),
        (HEAD + TAB + "message Spec { Spec inner = 1; }", "contains itself"),
        (HEAD + TAB + "message Spec { google.protobuf.Timestamp at = 1; }", "Spec.at: this type is not possible"),
        ('syntax = "proto3"; message A {}', "needs one service with the option"),
    ],
)
def test_files_that_describe_no_kind_get_clear_errors(source: str, text: str) -> None:
    with pytest.raises(proto.ProtoError, match=r"tab\.proto: ") as caught:
        proto.definition(source, "tab.proto")
    assert text in str(caught.value)
