/** The check of encrypted files before a push, with the real sops and kustomize. */
import { execFileSync } from "node:child_process";
import { delimiter, join } from "node:path";
import { ageRecipientsOf } from "../../src/gitops/decryption";
import { forecast } from "../../src/gitops/forecast/forecast";
import { PROGRAMS } from "../../src/gitops/tree/commands";
import { loadGitOps } from "../../src/gitops/readGitOps";
import {
  addOnDirectory,
  ensureAddOn,
  ensureK0s,
  k0sDirectory,
} from "../../dev/lab/kubernetes/ensure";
import { removeTrees, treeOf } from "../unit/gitops/simpleTree";

const BUILD_TIMEOUT_MS = 7_200_000;
/** 32 times the byte 0x42. */
const ageKey = "AGE-SECRET-KEY-1GFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPYYSJZGFPQ4EGAEX";

const FILES = {
  "cluster/token.yaml":
    "apiVersion: v1\nkind: Secret\nmetadata: { name: token, namespace: default }\n" +
    "stringData: { token: canary }\n",
  "cluster/login/kustomization.yaml":
    "secretGenerator: [{ name: login, namespace: default, envs: [login.env] }]\n",
  "cluster/login/login.env": "USER=canary\n",
};
const ENCRYPT = `sops --config /dev/null -e -i --age ${ageRecipientsOf(ageKey).join()}`;

const before = process.env;
beforeAll(async () => {
  await Promise.all([ensureK0s(), ensureAddOn("flux")]);
  const PATH = [k0sDirectory(), addOnDirectory("flux"), before["PATH"]].join(delimiter);
  process.env = { ...before, PATH, XDG_CACHE_HOME: treeOf({}) };
}, BUILD_TIMEOUT_MS);
afterAll(() => {
  process.env = before;
  removeTrees();
});

async function forecastAfter(edit: string) {
  const directory = join(treeOf(FILES), "cluster");
  const script = `git init -q ..
    ${ENCRYPT} --encrypted-regex '^stringData$' token.yaml
    ${ENCRYPT} login/login.env
    ${edit}`;
  execFileSync("sh", ["-ec", script], { cwd: directory, env: process.env });
  const tree = { directory, path: "." };
  const site = { tree, flux: { manifests: "flux.yaml" }, branch: "main", settings: {}, seeds: [] };
  const reader = { warn: jest.fn(), isOffline: false };
  const { reading } = await loadGitOps(site, new Map(), { ageKey }, PROGRAMS, reader);
  if (reading === undefined) throw new Error("the tree was not read");
  return forecast(reading, undefined, { isPushed: true, isFirstPush: true, managesFlux: true });
}

test.each([
  ["token.yaml", "s/ token: ENC/ API_TOKEN: ENC/"],
  ["token.yaml", "s/^stringData:/&\\n    more: canary/"],
  ["token.yaml", "s/^stringData:/&\\n    more: 12/"],
  ["login/login.env", "s/^USER=/NAME=/"],
])("%s is refused after %s", async (file, edit) => {
  const found = await forecastAfter(`sed -i '${edit}' ${file}`);
  expect(found.refusal).toContain(`cannot decrypt cluster/${file}: an entry was renamed`);
  expect(JSON.stringify(found)).not.toContain("canary");
});

test("an edit that breaks only the MAC is accepted, as by Flux", async () => {
  const { refusal, plan } = await forecastAfter("sed -i 's/name: token/name: other/' token.yaml");
  expect(refusal).toBeUndefined();
  expect(plan.unread.join()).not.toContain("decrypt");
});
