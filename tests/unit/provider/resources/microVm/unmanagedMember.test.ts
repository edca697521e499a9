/** A VM that another tool has started: it may be a member that nobody has taken over yet. */
import { ProviderError } from "../../../../../src/base/errors";
import { parseGuestFacts } from "../../../../../src/clients/host/facts/guestFacts";
import type { VmSpec, State } from "../../../../../src/provider/resources/vm/state";
import { runningVm, siteVm } from "../vm/changedVm";
import { contextOf } from "../../context";
import { refuseUnmanagedMember } from "../../../../../src/provider/resources/microVm/refusals";

/** The facts of a guest. `unit`: the state of its k0s, which has data. Undefined: it has none. */
function guestFacts(unit: string | undefined): ReturnType<typeof parseGuestFacts> {
  const k0s = { role: "worker", cluster: "", data: "yes", unit: unit ?? "" };
  const lines = Object.entries(k0s).map(([key, value]) => `k0s\t${key}\t${value}`);
  return parseGuestFacts(
    "kw1",
    [
      `machine-id\t${"b".repeat(32)}`,
      "hostname\tkw1",
      "clock\t1",
      "taken\t100",
      "boot-id\t0-1",
      "system\t",
      ...(unit === undefined ? [] : lines),
      "probed",
    ],
    1,
  );
}

/** How often the guest was read. */
let reads = 0;
beforeEach(() => {
  reads = 0;
});

function refuse(
  unit: string | undefined | ProviderError,
  input: Partial<VmSpec> = {},
  state: Partial<State> = {},
): Promise<void> {
  const context = contextOf("urn");
  const wanted = siteVm({ host: "h", member: "production", ...input });
  const guest = context.pool.guest("h", { name: wanted.name, address: wanted.address });
  jest.spyOn(guest, "read").mockImplementation(() => {
    reads += 1;
    if (unit instanceof ProviderError) return Promise.reject(unit);
    return Promise.resolve(guestFacts(unit));
  });
  return refuseUnmanagedMember(context, wanted, runningVm({ bootedHardware: "", ...state }));
}

test("it does not restart before it is taken over", async () => {
  await expect(refuse("active")).rejects.toThrow(
    /^kw1 runs k0s with the data of a cluster[^]*Set import: true on the VM/,
  );
  await expect(refuse("active", { running: false })).rejects.toThrow("runs k0s");
});

test("it restarts if k0s does not run there", async () => {
  await refuse(undefined);
  await refuse("inactive");
  expect(reads).toBe(2);
});

test("a guest that cannot be read is an error, with a way out", async () => {
  const silent = new ProviderError("unreachable", "kw1: no answer");
  await expect(refuse(silent)).rejects.toThrow(
    /cannot be read: kw1: no answer\n.*stop microvm@kw1 on h/,
  );
});

test.each<[string, Partial<VmSpec>, Partial<State>]>([
  ["has no role", { member: undefined }, {}],
  ["was taken over", {}, { member: "production" }],
  ["was started by the provider", {}, { bootedHardware: "h" }],
  ["only gets its system at the next boot", { updatePolicy: "onNextBoot" }, {}],
])("a guest whose VM %s is not asked", async (_, input, state) => {
  await refuse("active", input, state);
  expect(reads).toBe(0);
});
