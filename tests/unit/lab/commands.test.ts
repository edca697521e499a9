/** The contract suite for NixOS finds the programs of a script, to look for them on each PATH. */
import { programsCalled } from "../../../dev/lab/contract/nixos/commands";

test.each<[string, string[]]>([
  ["a | b && c || d; e & f", ["a", "b", "c", "d", "e", "f"]],
  ['x=$(a "$(b)") y=1 c "no $(d) no" \'$(no)\'', ["a", "b", "c", "d"]],
  ["if ! a; then b; elif c; then { d; } >file 2>&1; fi", ["a", "b", "c", "d"]],
  ["for no in no no; do a; done; while b; do :; done", ["a", "b"]],
  ["case $1 in\n  no | no) a ;;\n  *) b ;;\nesac\nc", ["a", "b", "c"]],
  ["x=$(case $1 in no) a ;; esac); b", ["a", "b"]],
  ["# no's\na no # no\nb ${#no} ${x:-$(c)} $((no * (no + 1)))", ["a", "b", "c"]],
  ["a <<END\nno\nEND\nb \\\n  no", ["a", "b"]],
  ['order timeout --foreground "$seconds" a no', ["a", "order", "timeout"]],
  ['own() {\n  a\n}\nown; "$variable" no; printf no', ["a"]],
])("%j calls %j", (script, programs) => {
  expect(programsCalled(script)).toEqual(programs);
});
