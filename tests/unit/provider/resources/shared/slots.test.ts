/** How long hosts and VMs wait for those before them. */
import { parseHostFacts } from "../../../../../src/clients/host/facts/hostFacts";
import { TaskLimiter } from "../../../../../src/base/limit";
import { inHostSlot } from "../../../../../src/provider/resources/nixosSystem/switch";
import { withLimit } from "../../../../../src/provider/resources/shared/slots";
import { healthyFacts } from "../../../../grpc/scriptedHost";
import { contextOf } from "../../context";

const HOUR_MS = 3_600_000;
const FACTS = parseHostFacts("h", healthyFacts(), 1);

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** Longer than the default of waitTimeout. */
const sevenHours = async (): Promise<typeof FACTS> => {
  await new Promise((resolve) => setTimeout(resolve, 7 * HOUR_MS));
  return FACTS;
};

test("a host waits for all hosts before it, however long they take", async () => {
  const context = contextOf("u");
  const wanted = { host: "h", toplevel: "", switchTimeoutSeconds: 1 };
  const task = { context, wanted, machineId: "", target: context.pool.get("h") };
  const both = Promise.all([inHostSlot(task, sevenHours), inHostSlot(task, sevenHours)]);
  await jest.advanceTimersByTimeAsync(15 * HOUR_MS);
  await expect(both).resolves.toEqual([FACTS, FACTS]);
});

test("the error of a VM that waits too long names waitTimeout", async () => {
  const limiter = new TaskLimiter(1, "a slot for VMs on h");
  const first = withLimit(contextOf("u"), limiter, "h", "kw1", sevenHours);
  const second = withLimit(contextOf("u"), limiter, "h", "kw2", sevenHours);
  const failing = expect(second).rejects.toThrow(/kw2: timed out.*in use by kw1.*waitTimeout/s);
  await jest.advanceTimersByTimeAsync(8 * HOUR_MS);
  await failing;
  await first;
});
