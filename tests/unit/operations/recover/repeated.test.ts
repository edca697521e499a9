/** What a repeated `recover` says of the volumes that the interrupted one has left. */
import { listPersistentVolumes } from "../../../../clients/kube/volumes";
import { RESTORING_CLAIM } from "../../../../contract/claimBackups";
import { searchMemberDisks } from "../../../../observation/directories";
import { interimName } from "../../../../operations/backups/claims/interim";
import { listClaimBackups } from "../../../../operations/backups/cluster/search";
import { planClaimsForRecovery } from "../../../../operations/recover/claimPlan";
import { describeUnusedData } from "../../../../operations/recover/claimText";
import { recoverClaims } from "../../../../operations/recover/cluster/claims";
import { observeClaimFacts } from "../../../../operations/recover/observeClaims";
import { VOLUMES, clusterWith, volume } from "../../clients/apps/objects";

jest.mock("../../../../observation/directories");
jest.mock("../../../../operations/backups/cluster/search");

const claim = "shop/data";
const INTERIM = interimName({ namespace: "shop", name: "data" }).name;
const MARK = { [RESTORING_CLAIM]: claim };
const RESTORE = { claim, action: "restore", snapshot: "1", time: "", lostVolume: "pvc-lost" };

const volumeOf = (name: string, pvc: string, phase: string, annotations = {}) => ({
  ...volume(pvc, {}),
  metadata: { name, annotations },
  status: { phase },
});

/** The lines below the plan, if kw1 has a directory with files for the volume pvc-new. */
async function otherDataWith(pvc: string, phase: string, annotations: object): Promise<string> {
  const { objects } = clusterWith({ [VOLUMES]: [volumeOf("pvc-new", pvc, phase, annotations)] });
  const directory = { volume: "pvc-new", vm: "kw1", node: "kw1", path: "/new", isEmpty: false };
  jest
    .mocked(searchMemberDisks)
    .mockImplementation((_, inUse) =>
      Promise.resolve({ directories: inUse.length > 0 ? [] : [directory], unread: [] }),
    );
  jest.mocked(listClaimBackups).mockResolvedValue({ snapshots: new Map(), isBucketUnread: false });
  const known = {
    cluster: { state: "running" },
    all: await listPersistentVolumes(objects),
    surveyed: [{ name: "pvc-lost", claim, data: "gone", since: 0, isChosen: false }],
  };
  const recovery = { state: "continued", since: 1, isClusterReplaced: true, steps: [RESTORE] };
  const circumstances = { recovery, lostVms: [], objects: [] };
  const facts = await observeClaimFacts({}, { model: {} }, known, circumstances);
  const claims = planClaimsForRecovery(facts);
  expect(claims).toMatchObject([RESTORE]);
  return describeUnusedData(claims, facts).join("\n");
}

test.each([
  ["is being filled", INTERIM, "Bound", {}],
  ["has left its interim PVC", INTERIM, "Released", MARK],
  ["was given to the PVC", "data", "Released", MARK],
  ["is reserved for the PVC", "data", "Available", MARK],
])("the volume of a restore that %s is no other data", async (_, pvc, phase, annotations) => {
  expect(await otherDataWith(pvc, phase, annotations)).toBe("");
});

test("an earlier volume of the PVC is other data", async () => {
  expect(await otherDataWith("data", "Released", {})).toContain("reattach pvc-new --pvc shop/data");
});

test("a PVC that Flux has deleted does not start empty", async () => {
  const { api, objects } = clusterWith({});
  api.set(`${VOLUMES}/pvc-lost`, volumeOf("pvc-lost", "data", "Released"));
  const onDone = jest.fn();
  const call = { deadline: Infinity, signal: new AbortController().signal };
  const work = { objects, call, onDone, isDataGone: () => Promise.resolve(true) };
  await recoverClaims(work, { claims: [{ claim, action: "empty", lostVolume: "pvc-lost" }] });
  expect(onDone.mock.calls).toEqual([[claim, "gets no volume: no app has made that PVC"]]);
});
