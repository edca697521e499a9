/** A recovery is green only if each disk was read, and each PVC has what its plan has said. */
import { findStrayDirectories } from "../../../../../src/pvcs/observation/directories";
import { findDataLeftOnDisks } from "../../../../../src/recovery/commands/recover/pvcSteps";
import { describeRecoveryEnding } from "../../../../../src/recovery/commands/recover/result";
import { VOLUMES } from "../../../clients/apps/objects";
import { CLAIMS, claimOn, healthySite, volumeNamed } from "../../../commands/ending/site";

jest.mock("../../../../../src/pvcs/observation/directories");
jest.mock("../../../../../src/commands/stack/siteHosts", () => ({
  withSiteHosts: (_: object, work: (context: object) => unknown) =>
    work({ pool: { cluster: () => ({ objects: () => ({ list: () => [] }) }) } }),
}));

beforeEach(() => jest.useFakeTimers());
afterEach(() => {
  jest.useRealTimers();
  jest.restoreAllMocks();
});

type Site = ReturnType<typeof healthySite>;

async function recover(
  { action = "keep", stated = ["shop/data"], unread = new Array<object>() },
  change: (site: Site) => void = () => undefined,
) {
  const volumes = [{ pvc: "shop/data", name: "pvc-1", uid: "pvc-1" }];
  const plan = {
    losses: { isClusterLost: true },
    backup: {},
    pvcs: [{ pvc: "shop/data", action }],
    facts: { cluster: { state: "from backup" }, directories: [], stated, volumes },
  };
  jest.mocked(findStrayDirectories).mockResolvedValue({ directories: [], unread });
  const recovery = { model: { cluster: {} }, plan };
  const findings = await findDataLeftOnDisks(recovery);
  const ending = describeRecoveryEnding("lab", plan, { failures: findings, areAppsReady: true });
  const site = healthySite();
  return site.around(() => change(site), ending);
}

test("a whole site is recovered", async () => {
  const { code, last } = await recover({});
  expect([code, last]).toEqual([0, expect.stringMatching(/^GREEN lab is recovered\. Commit/)]);
});

test.each([{ vm: "kw1" }, { vm: "kw1", failure: "I/O error" }])(
  "a disk that was not read is not checked: %j",
  async (one) => {
    const { code, last } = await recover({ unread: [one] });
    expect([code, last]).toEqual([5, expect.stringContaining("Not checked: the disks of kw1.")]);
  },
);

test.each([
  ["keep", 5],
  ["restore", 0],
])("a new volume of a PVC with the plan %s gives %i", async (action, expected) => {
  const { code } = await recover({ action }, ({ list }) => {
    list(CLAIMS, claimOn("pvc-2"));
    list(VOLUMES, volumeNamed("pvc-2"));
  });
  expect(code).toBe(expected);
});

test.each([
  [["shop/data"], 5],
  [[], 0],
])("a PVC of the backup is gone, and the tree has %j: %i", async (stated, expected) => {
  expect((await recover({ stated }, ({ list }) => list(CLAIMS))).code).toBe(expected);
});

test("a kept PVC whose static volume was made again under its name is a finding", async () => {
  const { code } = await recover({}, ({ list }) => list(VOLUMES, volumeNamed("pvc-1", "second")));
  expect(code).toBe(5);
});

test.each([
  [["git/gitea-5d8f7c9b4-x2x4z"], false],
  [["git/gitea-runner-0"], true],
  [["git/gitea-runner-x2x4z"], true],
  [["code/gitea-5d8f7c9b4-x2x4z"], true],
  [["git/gitea-5d8f7c9b4-x2x4z", "git/gitea-5d8f7c9b4-x2x4z"], true],
])("the former directories of the pods %j are named: %s", async (pods, isNamed) => {
  const directories = pods.map((pod, index) => ({ pod, volume: `pvc-${index}`, vm: "kw1" }));
  jest.mocked(findStrayDirectories).mockResolvedValue({ directories, unread: [] });
  const seeds = [{ name: "gitea", releases: [{ namespace: "git", releaseName: "gitea" }] }];
  const plan = { pvcs: [], facts: { cluster: { state: "new" }, directories } };
  const recovery = { model: { cluster: {}, gitOps: { seeds } }, plan };
  const findings = await findDataLeftOnDisks(recovery);
  expect(findings).toHaveLength(isNamed ? 1 : 0);
});
