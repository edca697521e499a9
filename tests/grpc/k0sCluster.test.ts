/**
 * The beginning and the end of a cluster on two hypervisors, as the engine asks for them. The only
 * controller of the site is on hv1. hv2 may have the record of an earlier founder.
 */
import { makeOwnershipRecord } from "../../src/base/ownership";
import type { WireMap } from "../../src/base/wire";
import { identity } from "../unit/clients/kube/apiServer";
import { base64 } from "../k0s/machines";
import { configOf, storePath } from "./inputs";
import { ProviderProcess, failure, urn } from "./providerProcess";
import { ADDRESSES, cluster as ofAll, memberOf, recorded as running } from "./scriptedCluster";
import { answerWell, healthyFacts, keyPair, startScriptedHost } from "./scriptedHost";
import type { ScriptedHost } from "./scriptedHost";
import { guestFacts, vmFacts } from "./vmFacts";

const ADDRESS = ADDRESSES.kc1;
const K0S = { role: "controller", cluster: "production" };
const operator = keyPair();

/** kc1 is the only member in the site. */
const cluster: WireMap = { ...ofAll, members: { kc1: memberOf("kc1") } };

/** The time limit where a machine does not answer. */
const SHORT = 3;
const OTHERS = "urn:pulumi:other::pulumi-microvm::microvm:index:K0sCluster::x";
/** The facts of a hypervisor that has recorded who founds the cluster. */
const recorded = (founder: string, owner = urn("K0sCluster")): string[] => [
  ...healthyFacts().slice(0, -1),
  `record\tclusters\tproduction\t${makeOwnershipRecord(owner, { founder })}`,
  "probed",
];

let hv1: ScriptedHost;
let hv2: ScriptedHost;
let guest: ScriptedHost;
let provider: ProviderProcess;

const kc1 = (active: "active" | "inactive"): string[] =>
  vmFacts({ phase: "ready", active, hostKey: guest.hostKey, member: "production" });

beforeAll(async () => {
  provider = await ProviderProcess.start();
});
afterAll(() => provider.stop());
beforeEach(async () => {
  [hv1, hv2, guest] = await Promise.all([
    startScriptedHost(operator.publicKey),
    startScriptedHost(operator.publicKey),
    startScriptedHost(operator.publicKey),
  ]);
  hv1.tunnels.set(`${ADDRESS}:22`, guest.port);
  hv1.facts = kc1("active");
  guest.facts = guestFacts({ k0s: { ...K0S, unit: "inactive" } });
  await configure();
});
afterEach(async () => {
  for (const one of [hv1, hv2, guest]) await one.stop();
});

/** `ofHv2`: how the site closes hv2. */
async function configure(ofHv2: WireMap = {}, more: WireMap = {}): Promise<void> {
  const hostOf = ({ port, hostKey }: ScriptedHost) => {
    return { address: "127.0.0.1", port, user: "root", hostKey };
  };
  const hosts = { hv1: hostOf(hv1), hv2: { ...hostOf(hv2), ...ofHv2 } };
  const config = { ...configOf(hv1, operator), hosts: JSON.stringify(hosts), ...more };
  await provider.configure(config);
}

describe("founding", () => {
  const preview = () => provider.create("K0sCluster", cluster, true);

  test("is refused while a controller that left the site was chosen for it", async () => {
    hv2.facts = recorded("kc2");
    const { message } = await failure(preview());
    expect(message).toMatch(/kc2 was selected .*no longer/);
  });

  test("records the taints of the founder before k0s starts", async () => {
    const done: string[] = [];
    guest.onExec = (exec) => {
      done.push(...(exec.stdin.match(/^doing=.*$/gm) ?? []));
      answerWell(guest)(exec);
    };
    const tainted = { ...cluster, taints: { kc1: ["a:NoSchedule"] } };
    // This guest never gets the data of a cluster.
    await failure(provider.create("K0sCluster", tainted, false, 60));
    expect(done).toEqual(["doing=k0s-taints", "doing=k0s-found"]);
  });

  test("ignores the controller that another stack has chosen", async () => {
    hv2.facts = recorded("kc2", OTHERS);
    expect((await preview()).properties).toHaveProperty("members.kc1");
  });

  test("waits for a hypervisor in maintenance, and not for one that is gone for good", async () => {
    hv2.facts = recorded("kc2");
    await configure({ maintenance: true });
    for (const isPreview of [true, false]) {
      const { message } = await failure(provider.create("K0sCluster", cluster, isPreview));
      expect(message).toMatch(/hv2 is in maintenance, and may have.*set forget: true for it/s);
    }
    await configure({ maintenance: true, forget: true });
    await preview();
    expect([hv2.counts.connections, hv1.operations.length]).toEqual([0, 0]);
  });

  test("waits for each hypervisor: one that is silent may have the record", async () => {
    hv2.onConnect = () => "drop";
    const failed = await failure(provider.create("K0sCluster", cluster, false, SHORT));
    expect(failed.message).toContain("hv2");
    expect([hv1.operations, guest.operations]).toEqual([[], []]);
  });
});

/** A guest with data of a cluster whose API does not answer. `peers`: the members of its etcd. */
function keepData(...peers: string[]): void {
  const kept = {
    data: "yes",
    record: makeOwnershipRecord(urn("K0sCluster"), {}),
    ca: base64(identity.ca),
  };
  guest.facts = guestFacts({ k0s: { ...K0S, unit: "inactive", ...kept } });
  const members = peers.map((one) => ({ peerURLs: [`https://${one}:2380`] }));
  guest.onExec = (exec) => {
    const { nonce, operation, stdin } = exec;
    if (operation !== undefined) exec.answer([`${nonce} fail deadline\ttimed out\t`], 1);
    else if (!stdin.includes(":2380/members")) answerWell(guest)(exec);
    else exec.answer([`peers\t${JSON.stringify(members)}`, `${nonce} done`], 0);
  };
}

test("kept data whose quorum needs other members is refused, and names them", async () => {
  keepData(ADDRESS, "198.18.0.22");
  const failed = await failure(provider.create("K0sCluster", cluster, false, 60));
  expect(failed.message).toContain(
    "etcd of production has members that are not in the site: 198.18.0.22",
  );
});

test("kept data has a record of its network, and resumes only with that", async () => {
  keepData(ADDRESS);
  const { onExec } = guest;
  let record = "";
  guest.onExec = (exec) => {
    record = /^record=(\{.*)$/m.exec(exec.stdin)?.[1] ?? record;
    onExec(exec);
  };
  await failure(provider.create("K0sCluster", cluster, false, 60));
  const kept = { data: "yes", record, ca: base64(identity.ca) };
  guest.facts = guestFacts({ k0s: { ...K0S, unit: "inactive", ...kept } });
  await configure();
  await provider.create("K0sCluster", cluster, true);
  const others = { ...cluster, podNetwork: "10.32.0.0/16" };
  const { message } = await failure(provider.create("K0sCluster", others, true));
  expect(message).toContain("Set in the site: cluster.network.pods: 10.244.0.0/16");
});

describe("a hypervisor takes the quorum along", () => {
  const lost = ["198.18.0.22", "198.18.0.23"];
  const all = Object.fromEntries(
    [ADDRESS, ...lost].map((address, index) => {
      const host = index === 0 ? "hv1" : "hv2";
      return [`kc${index + 1}`, { host, address, role: "controller" }];
    }),
  );
  const update = (preview: boolean) => {
    const more = { preview, oldInputs: { ...cluster, members: all } };
    return provider.update("K0sCluster", "production", running, cluster, 60, more);
  };
  beforeEach(async () => {
    keepData(ADDRESS, ...lost);
    const config = { name: "production", members: all, maxUnavailable: 1, drain: {} };
    await configure({ forget: true }, { cluster: JSON.stringify(config) });
  });
  afterEach(() => {
    expect([guest.operations, hv2.counts.connections]).toEqual([[], 0]);
  });

  test("a preview warns, and up names the way", async () => {
    await update(true);
    await provider.logged("The up fails: production has lost its quorum");
    const { message } = await failure(update(false));
    expect(message).toContain("production has lost its quorum: 2 of its 3 controllers were on");
    expect(message).toContain("pulumi-microvm --stack=test recover");
  });

  test("a controller that was imported gets its system first: a restore needs it", async () => {
    const imported = new Map([
      ["k0s\tcluster\tproduction", "k0s\tcluster\t"],
      [`system\t${storePath("system")}`, `system\t${storePath("imported")}`],
    ]);
    guest.facts = guest.facts.map((line) => imported.get(line) ?? line);
    expect(await update(false)).toMatchObject({ kubeconfigStatus: "valid" });
  });

  test("up says the same if the state is lost too", async () => {
    const { message } = await failure(provider.create("K0sCluster", cluster, false, 60));
    expect(message).toContain("production has lost its quorum: 2 of its 3 controllers were on");
  });
});

describe("removing", () => {
  const remove = (seconds = 60) => provider.remove("K0sCluster", "production", cluster, seconds);

  test("stops k0s, and releases the founder wherever it is recorded", async () => {
    guest.facts = guestFacts({ k0s: { ...K0S, unit: "active" } });
    hv2.facts = recorded("kc2");
    await remove();
    expect(guest.operations).toHaveLength(1);
    expect([hv1.operations.length, hv2.operations.length]).toEqual([0, 1]);
  });

  test.each([
    ["is gone", healthyFacts],
    ["is stopped", () => kc1("inactive")],
  ])("needs nothing of a guest whose VM %s", async (_, facts) => {
    hv1.facts = facts();
    hv2.facts = recorded("kc2", OTHERS);
    await remove();
    expect([hv1, hv2, guest].map(({ operations }) => operations)).toEqual([[], [], []]);
    expect(guest.counts.connections).toBe(0);
  });

  test("waits for a VM that is stopping while k0s cannot be stopped", async () => {
    hv2.facts = recorded("kc2");
    hv1.facts = kc1("active");
    guest.onExec = (exec) => {
      if (exec.operation === undefined) {
        answerWell(guest)(exec);
        return;
      }
      hv1.facts = kc1("active").map((line) =>
        line.replace(/^(active\t.*\t)active$/, "$1deactivating"),
      );
      hv1.onExec = (probe) => {
        answerWell(hv1)(probe);
        hv1.facts = kc1("inactive");
      };
      exec.answer([`${exec.nonce} fail operation\thalt.target is queued`], 1);
    };
    await remove();
    expect(hv2.operations).toHaveLength(1);
  });

  test("fails for a guest that runs and does not answer: its k0s may still run", async () => {
    hv1.tunnels.clear();
    hv2.facts = recorded("kc2");
    const failed = await failure(remove(SHORT));
    expect(failed.message).toContain("kc1 runs, and k0s could not be stopped there");
    expect(hv2.operations).toEqual([]);
  });
});
