/** The commands that `recover` and `status` print for a directory without a volume. */
import { execFileSync } from "node:child_process";
import { adviseOnDirectories } from "../../../../../src/pvcs/clients/directories";
import { withLikelyPvcs } from "../../../../../src/pvcs/clients/directoryOwners";
import { PVC_DATA_SINCE } from "../../../../../src/backups/contract/pvcBackups";
import { withoutCommandMarks } from "../../../../../src/contract/commands";
import { findStrayDirectories } from "../../../../../src/pvcs/observation/directories";
import { findDataLeftOnDisks } from "../../../../../src/recovery/commands/recover/pvcSteps";
import { withSiteHosts } from "../../../../../src/commands/stack/siteHosts";
import { VOLUMES, clusterWith } from "../../../clients/apps/objects";

jest.mock("../../../../../src/pvcs/observation/directories");
jest.mock("../../../../../src/commands/stack/siteHosts", () => ({ withSiteHosts: jest.fn() }));

const DIRECTORY = {
  volume: "pvc-a",
  path: "/var/pvc-a",
  vm: "kw1",
  node: "kw1",
  isEmpty: false,
  sizeKiB: 8,
  lastWrite: "2027-01-09T00:00:00Z",
};
const claim = (namespace: string, name: string, day = 10) => ({
  metadata: { namespace, name, uid: name, creationTimestamp: `2027-01-${day}T00:00:00Z` },
  spec: { volumeName: `pvc-${name}` },
});
const pod = (name: string, claimName: string) => ({
  metadata: { namespace: "wiki", name },
  spec: { volumes: [{ persistentVolumeClaim: { claimName } }] },
});
const old = claim("shop", "old");
old.metadata.creationTimestamp = "2026-01-01T00:00:00Z";
const { objects } = clusterWith({
  "/api/v1/persistentvolumeclaims": [
    ...["files", "data-pg-0", "data-pg-1"].map((name) => claim("wiki", name)),
    claim("shop", "restored"),
    claim("shop", "cache"),
    old,
  ],
  [VOLUMES]: [
    { metadata: { name: "pvc-restored", annotations: { [PVC_DATA_SINCE]: "2027" } }, spec: {} },
  ],
  "/api/v1/namespaces/wiki/pods": [
    pod("docs-5d8f7b6c4-x2x4z", "files"),
    pod("pg-0", "data-pg-0"),
    pod("pg-1", "data-pg-1"),
  ],
  "/api/v1/namespaces/shop/pods": [],
  "/api/v1/namespaces/blog/pods": [],
});

test("the ending has the pod of the plan, and the PVC that the chart has made", async () => {
  const context = { pool: { cluster: () => ({ objects: () => objects }) } };
  jest.mocked(withSiteHosts).mockImplementation((_, work) => work(context));
  jest.mocked(findStrayDirectories).mockResolvedValue({ directories: [DIRECTORY], unread: [] });
  const directories = [{ ...DIRECTORY, pod: "wiki/docs-8c94dd49d-pbd27" }];
  const recovery = { model: { cluster: {} }, plan: { facts: { directories } } };
  const [finding] = await findDataLeftOnDisks(recovery);
  expect(finding?.what).toContain("used by the pod wiki/docs-8c94dd49d-pbd27");
  expect(withoutCommandMarks(finding?.remedy ?? "").split("\n")).toEqual([
    "To see the files: pulumi-microvm ssh kw1 ls -l /var/pvc-a",
    "If they belong to wiki/files: pulumi-microvm reattach pvc-a --pvc wiki/files",
    "To erase them: pulumi-microvm purge pvc-a",
  ]);
});

test.each([
  [{ pod: "wiki/pg-1" }, ["wiki/data-pg-1"]],
  [{ pod: "shop/gone" }, ["shop/cache"]],
  [{ pod: "blog/gone" }, []],
  [{}, ["shop/cache", "wiki/data-pg-0", "wiki/data-pg-1", "wiki/files"]],
])("a directory with %j may belong to %j", async (known, likelyClaims) => {
  const found = await withLikelyPvcs(objects, [{ ...DIRECTORY, ...known }]);
  expect(found).toMatchObject([{ likelyClaims }]);
});

test("no command for several directories has a placeholder", () => {
  const advice = adviseOnDirectories([DIRECTORY, { ...DIRECTORY, volume: "pvc-b", vm: "kw2" }]);
  const commands = withoutCommandMarks(advice.join("\n")).match(/pulumi-microvm .*/g);
  expect(commands).toContain("pulumi-microvm purge pvc-b");
  expect(commands?.join()).not.toMatch(/[A-Z]/);
});

test("a path stays one word through the user's shell and the guest's", () => {
  const path = "/var/it's $HOME/pvc-a";
  const [advice = ""] = adviseOnDirectories([{ ...DIRECTORY, path }]);
  const expand = (words = "") => execFileSync("bash", ["-c", `printf %s ${words}`]).toString();
  expect(expand(expand(withoutCommandMarks(advice).split("ls -l ")[1]))).toBe(path);
});
