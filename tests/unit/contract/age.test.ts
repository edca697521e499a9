import { formatAgeIdentity } from "../../../src/contract/age";

test("a private key is written as age writes it, with its checksum", () => {
  expect(formatAgeIdentity(new Uint8Array(32).fill(0x42))).toBe(
    "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX",
  );
});
