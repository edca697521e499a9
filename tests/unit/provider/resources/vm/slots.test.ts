/** A VM that waits for its slot on the host: the cluster may change meanwhile. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { Wait } from "../../../../../src/base/wait";
import { activate } from "../../../../../src/provider/resources/vm/activation";
import { inputs } from "../../../../../src/contract/resources/microVm";
import { microVmState } from "../../../../../src/provider/resources/vm/state";
import { vm } from "../../../../grpc/inputs";
import { urn } from "../../../../grpc/providerProcess";
import { vmFacts } from "../../../../grpc/vmFacts";
import { contextOf } from "../../context";

test("a restart must still be allowed when the VM has its slot", async () => {
  const context = contextOf(urn("MicroVm"));
  const facts = parseHostFacts("h", vmFacts({ phase: "ready", hostKey: "ssh-ed25519 AAAA" }), 1);
  const wanted = inputs.parse({ ...vm, host: "h", restart: "2" });
  const operate = jest.spyOn(context.pool.get("h"), "operate").mockResolvedValue(facts);
  const { vms } = context.pool.limitsOf("h");
  vms.limitTo(1);
  let end = (): void => undefined;
  const ended = new Promise<void>((resolve) => (end = resolve));
  const other = vms.run(new Wait("h", context), () => ended);
  const refusal = new ProviderError("late", "another member has failed");
  const requireAllowed = jest.fn(() => Promise.reject(refusal));
  const found = { facts, observed: microVmState(facts, wanted, context), isKnown: true };
  const change = activate(context, wanted, { ...found, requireAllowed });
  expect(requireAllowed).not.toHaveBeenCalled();
  end();
  await Promise.all([other, expect(change).rejects.toThrow("another member has failed")]);
  expect(operate).not.toHaveBeenCalled();
});
