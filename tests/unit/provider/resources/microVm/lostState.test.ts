/** After the loss of the state, a preview shows what happens to VMs that run already. */
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { k0sNodeResource } from "../../../../../src/provider/resources/k0sNode";
import { microVmResource } from "../../../../../src/provider/resources/microVm";
import { memberVmSchema } from "../../../../../src/contract/resources/vm";
import { storePath } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { vmFacts } from "../../../../grpc/vmFacts";
import { runningVm, siteVm } from "../vm/changedVm";
import { wantedOf } from "../../clusterStandIns";
import { contextOf } from "../../context";

function contextWith(type: string, lines: string[]): Context {
  const context = contextOf(urn(type));
  const read = () => Promise.resolve(parseHostFacts("h", lines, 1));
  Object.assign(context.pool, { get: () => ({ read }) });
  return context;
}

const VM = { name: "kw1", phase: "ready", hostKey: "ssh-ed25519 AAAA" } as const;
const CREATED = { isNew: true, before: undefined };

test("a VM restarts on other hardware; a VM that does not exist has no line", async () => {
  const context = contextWith("MicroVm", vmFacts(VM));
  const change = { ...CREATED, inputs: siteVm({ hardware: "i" }) };
  expect(await microVmResource.explain?.(context, { ...change, observed: runningVm() })).toBe(
    "kw1: restarts: the hardware changes",
  );
  expect(
    await microVmResource.explain?.(context, { ...change, observed: undefined }),
  ).toBeUndefined();
});

test("a member is drained and restarts; a VM that has not joined has no line", async () => {
  const vm = memberVmSchema.parse({ runner: storePath("runner"), restart: "1" });
  const closure = storePath("system");
  const inputs = wantedOf("kw1", { closure, vm });
  const explain = (member: { member?: string }) => {
    const context = contextWith("K0sNode", vmFacts({ ...VM, ...member }));
    return k0sNodeResource.explain?.(context, { ...CREATED, inputs, observed: undefined });
  };
  expect(await explain({ member: "production" })).toMatch(/^kw1: restarts: .*; drained first$/);
  expect(await explain({})).toBeUndefined();
});
