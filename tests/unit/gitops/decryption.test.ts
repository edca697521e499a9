/** What Flux could not decrypt. tests/kube/health.test.ts has files of the real sops. */
import { ageKeyOf } from "../../../src/contract/age";
import { checkFluxCanDecrypt } from "../../../src/gitops/decryption";
import type { JsonMap } from "../../../src/gitops/tree/json";
import { kubeKey } from "../../../src/gitops/tree/objects";
import { rootKustomization } from "../../../src/gitops/tree/pulumiObjects";
import { readSopsEncryption } from "../../../src/gitops/tree/sops";

/** 32 times the byte 0x42. */
const KEY = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";
const OURS = "age1zvkyg2lqzraa2lnjvqej32nkuu0ues2s82hzrye869xeexvn73equnujwj";
const OTHER = ageKeyOf(new Uint8Array(32));
const age = (...all: string[]): JsonMap => ({ age: all.map((recipient) => ({ recipient })) });

function check(content: JsonMap, ageKey?: string, secret?: string) {
  const object = { kind: "Secret", metadata: { name: "s" }, ...content };
  const one = {
    ...kubeKey(object),
    origin: { file: "s.yaml", kustomization: "flux-system/flux-system" },
    seal: readSopsEncryption(object, rootKustomization(".", ageKey !== undefined, secret)),
    read: () => Promise.reject(new Error("nothing is decrypted")),
  };
  const tree = { objects: [one], locate: () => "s.yaml" };
  const { faults, warnings } = checkFluxCanDecrypt(tree, { ageKey, bootstrap: undefined });
  return [...faults.map((text) => `refused ${text}`), ...warnings].join("\n");
}
const sops = (keys: JsonMap): JsonMap => ({ sops: { mac: "ENC[m]", ...keys } });

test.each<[string, JsonMap, RegExp]>([
  ["several recipients", age(OTHER, OURS), /^$/],
  ["another key", age(OTHER), new RegExp(`^refused s.yaml .* for ${OTHER}, .* key of ${OURS};`)],
  ["two groups", { key_groups: [age(OURS), age(OTHER)] }, /^refused .* needs 2 key groups/],
  ["two of three", { shamir_threshold: 2, key_groups: [age(OURS), age(OTHER), age(OURS)] }, /^$/],
  ["another key and PGP", { ...age(OTHER), pgp: [{}] }, /^s.yaml .* may be unable .* a pgp key/],
  ["a key service", { kms: [{}], pgp: [] }, /^$/],
])("a file for %s", (_, keys, says) => {
  expect(check(sops(keys), `# a comment\r\n${KEY}\r\n`)).toMatch(says);
});

test.each<[string, string | undefined, RegExp]>([
  ["is removed", undefined, /^refused .* the stack has no ageKey/],
  ["is the public key", OURS, /^refused .* has no private age key/],
  ["is commented out", `# ${KEY}`, /^refused .* has no private age key/],
])("a key that %s", (_, ageKey, says) => {
  expect(check(sops(age(OURS)), ageKey)).toMatch(says);
});

test("keys that are unknown here are not judged", () => {
  expect(check(sops(age(OTHER)), KEY, "made-by-hand")).toBe("");
  expect(check(sops(age("age1pq1abc")), "AGE-SECRET-KEY-PQ-1ABC")).toBe("");
});

test.each<[string, (recipient: string) => Record<string, string>]>([
  ["its entry a.yaml", (to) => ({ "a.yaml": `sops:\n  mac: ENC[m]\n  age: [recipient: ${to}]` })],
  [
    "its entry a.env",
    (to) => ({ "a.env": `sops_mac=ENC[m]\nsops_age__list_0__map_recipient=${to}` }),
  ],
  ["its file in envs", (to) => ({ sops_mac: "ENC[m]", sops_age__list_0__map_recipient: to })],
])("a generated Secret is refused for %s", (entry, dataFor) => {
  const checkFor = (recipient: string): string => {
    const all = Object.entries(dataFor(recipient)).map(([key, text]) => [key, btoa(text)] as const);
    return check({ data: Object.fromEntries(all) }, KEY);
  };
  expect(checkFor(OURS)).toBe("");
  expect(checkFor(OTHER)).toMatch(`refused s.yaml Secret s: Flux cannot decrypt ${entry}: `);
});
