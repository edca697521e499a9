/**
 * The tables of two guards of a cluster: plans that are refused, and data of another cluster. The
 * scenarios `clusters/quorum` and `clusters/faults` run one row of each with Pulumi.
 */
import { X509Certificate } from "node:crypto";
import { fingerprint } from "../../grpc/scriptedCluster";
import { FOREIGN_CA } from "../../k0s/machines";
import { ONE, THREE, each, operatorOf } from "../../remedies/cluster/common";
import type { Site } from "../../remedies/cluster/site";
import { followProcedure } from "../../remedies/follow";

afterEach(() => jest.restoreAllMocks());

const BOTH_LEAVE = { "vms.kc2": undefined, "vms.kc3": undefined };

test.each<[what: string, change: Site, refusal: RegExp, remedy: Site[]]>([
  [
    "two of three controllers stop",
    each(["kc1", "kc2"], "running", false),
    /kc1 and kc2 would be stopped: 2 of 3 controllers, whose quorum is 2/,
    [{ "vms.kc2.running": false }],
  ],
  [
    "two of three controllers leave",
    BOTH_LEAVE,
    /kc2 and kc3 would leave in one change: 2 of 3 controllers, whose quorum is 2/,
    [{ "vms.kc3": undefined }, BOTH_LEAVE],
  ],
  [
    "k0s skips a minor version",
    { "cluster.k0sVersion": "1.38" },
    /k[cw]\d would skip a minor version, from k0s 1\.36\.3\S* to 1\.38\.3/,
    [{ "cluster.k0sVersion": "1.37" }, { "cluster.k0sVersion": "1.38" }],
  ],
])("the preview refuses a change in which %s", async (_, change, refusal, remedy) => {
  const operator = await operatorOf(THREE);
  await expect(operator.preview({ ...THREE, ...change })).rejects.toThrow(refusal);
  const steps = remedy.map((step) => ({ ...THREE, ...step }));
  await followProcedure(operator, steps);
});

test.each(["kw1", "kc1"])("%s with the data of another CA is refused, and keeps it", async (vm) => {
  const foreign = new X509Certificate(Buffer.from(FOREIGN_CA, "base64")).fingerprint256;
  const operator = await operatorOf(ONE);
  const { machines } = operator;
  machines.disk(vm).hasForeignCa = true;
  machines.vm(vm).isBroken = true;
  const { mock } = jest.spyOn(machines, "answer");

  const refusal = `${vm} has data of a cluster with the CA ${foreign}, not ${fingerprint}`;
  await expect(operator.upWithoutPreview(ONE)).rejects.toThrow(refusal);
  const inGuests = mock.calls.filter(([name]) => machines.vms.has(name));
  // The guests got only probes, which have no name, and one question: no operation and no token.
  expect(new Set(inGuests.map(([, script]) => script))).toEqual(new Set(["", "k0s-identity-read"]));

  machines.disk(vm).hasForeignCa = false;
  machines.vm(vm).isBroken = false;
  await followProcedure(operator, [ONE]);
});
