/** Findings name the VM, the host or the app, and never a type of resource. */
import { parseProviderConfig } from "../../../../src/base/parseConfig";
import type { ResourceType } from "../../../../src/contract/resources";
import { RESOURCE_DECLARATIONS } from "../../../../src/contract/resources/declarations";
import { tabulateStack } from "../../../../src/commands/status/findings/observedStack";
import { nameResource } from "../../../../src/commands/status/findings/resourceNames";
import { nameReportSubjects } from "../../../../src/commands/status/subjects";
import { urnOf } from "../plan/eventLog";
import { statusOf } from "./statusOf";

const TYPES = Object.values(RESOURCE_DECLARATIONS).map(({ type }) => type);
const INPUTS = { host: "hv1", name: "kw1", vm: "kw1", releaseName: "cilium", role: "worker" };

/** It has only the inputs of its type. The name in its URN shows if another one is used. */
function resourceOf(type: ResourceType) {
  const { shape } = RESOURCE_DECLARATIONS[type].inputs;
  const inputs = Object.fromEntries(Object.entries(INPUTS).filter(([key]) => key in shape));
  return { urn: urnOf(type, "own-id"), type: `microvm:index:${type}`, id: "own-id", inputs };
}

function statusWith(...found: { resource: object }[]) {
  const read = { condition: "ok", paths: [], reason: "", warnings: [] };
  const stack = tabulateStack({ hosts: [], resources: found.map((one) => ({ ...read, ...one })) });
  const state = {
    resources: found.map(({ resource }) => resource),
    config: parseProviderConfig({ hosts: "{}" }),
  };
  return statusOf({ ...stack, reports: nameReportSubjects(stack.reports, state) });
}

test.each(TYPES)("no finding about a %s has its type or its ID", (type) => {
  const resource = resourceOf(type);
  for (const trouble of [
    { condition: "gone" },
    { condition: "drifted", paths: ["ownership"], warnings: ["it fails"] },
    { condition: "unread", reason: "no route" },
  ]) {
    const { findings, text } = statusWith({ resource, ...trouble });
    expect(new Set(findings.map(({ object }) => object))).toEqual(
      new Set([nameResource(resource)]),
    );
    expect(text).not.toMatch(new RegExp(`\\b${type}\\b|own-id`));
  }
});

test("a status that has drifted is quoted", () => {
  const drift = { condition: "drifted", paths: ["status"], observed: { status: "failed" } };
  const { text } = statusWith({ resource: resourceOf("Seed"), ...drift });
  expect(text).toMatch(/cilium has drifted: its status is "failed"[^]*\n1 fault: cilium$/);
});

test("an API that has answered only some reads is slow, and has not drifted", () => {
  const drift = (path: string, observed: object) => ({
    condition: "drifted",
    paths: [path],
    observed,
  });
  const unavailable = { kw1: "k0s is active on kw1, and its API does not answer" };
  const { text } = statusWith(
    { resource: resourceOf("K0sCluster"), ...drift("unavailable.kw1", { unavailable }) },
    { resource: resourceOf("ClusterApi"), ...drift("status", { status: "unreachable" }) },
    { resource: resourceOf("K0sNode"), observed: { status: "ready" } },
  );
  expect(text).toMatch(/The API of kw1 is slow[^]*\n2 faults: kw1, the API$/);
  expect(text).not.toMatch(/drifted|recover/);
});
