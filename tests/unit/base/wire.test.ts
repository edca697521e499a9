import * as fc from "fast-check";
import { decodeProtobufStruct, encodeProtobufStruct } from "../../../src/provider/protocol/struct";
import {
  SecretValue,
  UNKNOWN_VALUE,
  containsUnknown,
  equal,
  copySecrecy,
  revealSecrets,
} from "../../../src/base/wire";
import { valueMap } from "../provider/values";

describe("wire", () => {
  test("revealed values contain no secret and equal the original values", () => {
    fc.assert(
      fc.property(valueMap, (map) => {
        JSON.stringify(revealSecrets(map), (_, one: unknown) => {
          expect(one).not.toBeInstanceOf(SecretValue);
          return one;
        });
        fc.pre(!containsUnknown(map));
        expect(equal(map, decodeProtobufStruct(encodeProtobufStruct(map)))).toBe(true);
      }),
    );
  });

  test("outputs inherit the secret marks of inputs, path by path", () => {
    const template = { a: new SecretValue("x"), b: { c: [new SecretValue(1), 2] } };
    expect(copySecrecy({ a: "y", b: { c: [3, 4] }, d: 5 }, template)).toEqual({
      a: new SecretValue("y"),
      b: { c: [new SecretValue(3), 4] },
      d: 5,
    });
  });

  test("an unknown equals nothing, not even itself", () => {
    expect(equal(UNKNOWN_VALUE, UNKNOWN_VALUE)).toBe(false);
    expect(equal({ a: [UNKNOWN_VALUE] }, { a: [UNKNOWN_VALUE] })).toBe(false);
  });
});
