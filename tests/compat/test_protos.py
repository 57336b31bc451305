"""The check against releases finds changes of protos that break generated clients."""

import pytest

from tools.compat import check, protos

SOURCE = """
syntax = "proto3";
package steersman.x.v1;
message A {
  string name = 1;
  optional int32 count = 2;
  map<string, B> parts = 3;
  repeated string words = 4 [json_name = "WORDS"];
  oneof choice { bool yes = 5; bool no = 6; }
  message Inner { bytes raw = 1; }
}
message B {}
enum E { UNKNOWN = 0; KNOWN = 1; }
service S {
  rpc Get(A) returns (B);
  rpc Watch(A) returns (stream B);
}
"""


def read(folder, source, name="x.proto"):
    path = folder / "proto" / "steersman" / "x" / "v1" / name
    path.parent.mkdir(parents=True)
    path.write_text(source)
    return protos.read(folder)


def broken(tmp_path, source, name="x.proto"):
    before, after = read(tmp_path / "old", SOURCE), read(tmp_path / "new", source, name)
    return [each.removeprefix("release r: proto steersman.x.v1.") for each in check.problems({"r": before}, after, {})]


@pytest.mark.parametrize(
    ("old", "new", "problem"),
    [
        ("string name = 1;", "", "A.name: removed"),
        ("string name = 1;", "string name = 9;", "A.name: was 1 string, is 9 string"),
        ("string name = 1;", "string title = 1;", "A.name: removed"),
        ("string name = 1;", "bytes name = 1;", "A.name: was 1 string, is 1 bytes"),
        ("optional int32 count", "int32 count", "A.count: was 2 optional int32"),
        ("map<string, B> parts", "map<string, string> parts", "A.parts: was 3 map<string,steersman.x.v1.B>"),
        ('[json_name = "WORDS"]', "", "A.words: was 4 repeated string WORDS"),
        ("bool no = 6; }", "} bool no = 6;", "A.no: was 6 oneof bool"),
        ("message Inner { bytes raw = 1; }", "", "A.Inner: removed"),
        ("KNOWN = 1;", "KNOWN = 2;", "E.KNOWN: was 1, is 2"),
        ("rpc Get(A) returns (B);", "", "S/Get: removed"),
        ("returns (stream B)", "returns (B)", "S/Watch: was (steersman.x.v1.A) returns (stream steersman.x.v1.B)"),
    ],
)
def test_a_break_is_found(tmp_path, old, new, problem):
    [found] = broken(tmp_path, SOURCE.replace(old, new))
    assert found.startswith(problem)


def test_a_move_to_another_file_is_found(tmp_path):
    assert "A: was message in x.proto, is message in y.proto" in broken(tmp_path, SOURCE, "y.proto")


def test_additions_break_nothing(tmp_path):
    assert broken(tmp_path, SOURCE.replace("message B {}", "message B { string more = 1; }\nmessage C {}")) == []
