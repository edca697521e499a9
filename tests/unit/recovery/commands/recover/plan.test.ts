import { planRecovery } from "../../../../../src/recovery/commands/recover/plan";
import { operatorOf } from "../../../../remedies/cluster/common";
import { withoutWaiting } from "../../../../remedies/cluster/operator";
import { members } from "../../../../remedies/cluster/site";

afterEach(() => jest.restoreAllMocks());

test("a silent host is a refusal whose remedy lets the recovery go on", async () => {
  const { machines, stack } = await operatorOf(members("kc1"));
  const hosts = ["hv1", "hv2"];
  for (const host of hosts) machines.silent.add(host);
  const site = { model: { hypervisors: hosts.map((name) => ({ name })), vms: [] } };
  const planned = withoutWaiting(() =>
    stack.command((_, context) => planRecovery(context, site, undefined, { scratch: "" })),
  );
  await expect(planned).rejects.toMatchObject({
    exitCode: 3,
    message: expect.stringMatching(/^hv1.*; nothing was changed$/),
    remedy: expect.stringMatching(/If hv1 comes back, .* start it\.[^]*forget: true/),
  });
});
