/** The defaults of a cluster, and what Nix is given of it. */
import { z } from "zod";
import { encodeSshStrings } from "../../../../src/contract/guestKey";
import { parseSite } from "../../../siteFiles";
import { renderSiteJson } from "../../../../src/site/siteJson";
import { KEY } from "../cases";
import { AGE_KEY, SITE, inCluster, inVm, noEndpoint, without } from "./cases";

describe("the model", () => {
  test("has every default; the only controller is the endpoint", () => {
    const { cluster, vms } = parseSite(noEndpoint(without("kc2", without("kc3"))), "x.yaml");
    expect(cluster).toEqual({
      name: "production",
      k0sVersion: "1.36",
      endpoint: "192.0.2.21",
      sans: [],
      nodeLocalLoadBalancing: true,
      podNetwork: "10.244.0.0/16",
      serviceNetwork: "10.96.0.0/12",
      maxUnavailable: 1,
      retainVolumes: true,
      backup: { recipients: [], keep: 7, schedule: "daily" },
      drain: { timeoutSeconds: 600, localStorage: "delete", unmanagedPods: "refuse" },
    });
    expect(vms[0]).toMatchObject({ role: "controller", taints: [] });
    expect(vms[0]?.labels).toEqual({});
  });

  test("has what the file states, in an order of its own", () => {
    const colons = Array.from({ length: 32 }, () => "AB").join(":");
    const text = inVm(
      "kw1",
      'labels: { b: "2", a: "1" }\n    taints: ["b:NoExecute", "a=1:NoSchedule"]',
    )(
      inCluster(
        `  caFingerprint: "${colons}"\n  maxUnavailable: 2\n` +
          "  drain: { timeout: 5m, localStorage: refuse, unmanagedPods: delete }",
      )(SITE),
    ).replace("192.0.2.20", "192.0.2.20\n    sans: [z.example.org, 192.0.2.20, a.example.org]");
    const { cluster, vms } = parseSite(text, "x.yaml");
    expect(cluster).toMatchObject({
      endpoint: "192.0.2.20",
      sans: ["a.example.org", "z.example.org"],
      caFingerprint: "ab".repeat(32),
      maxUnavailable: 2,
      drain: { timeoutSeconds: 300, localStorage: "refuse", unmanagedPods: "delete" },
    });
    const kw1 = vms.find(({ name }) => name === "kw1");
    expect(Object.keys(kw1?.labels ?? {})).toEqual(["a", "b"]);
    expect(kw1?.taints).toEqual([
      { key: "a", value: "1", effect: "NoSchedule" },
      { key: "b", value: "", effect: "NoExecute" },
    ]);
  });
});

test("a backup has defaults, and can be for keys of SSH", () => {
  const { cluster } = parseSite(
    inCluster(`  backup: { recipients: [${AGE_KEY}, ${KEY}] }`)(SITE),
    "x.yaml",
  );
  expect(cluster?.backup).toEqual({ recipients: [AGE_KEY, KEY], keep: 7, schedule: "daily" });
});

const FIDO = "sk-ssh-ed25519@openssh.com";
const BUCKET = "bucket: s3:https://s3.example.org:443/backups/";

test("a bucket has defaults, needs no recipients, and makes the cluster's backups daily", () => {
  const text = inCluster(`  backup: { ${BUCKET}, retention: { last: 2 } }`)(SITE);
  expect(parseSite(text, "x.yaml").cluster?.backup).toEqual({
    recipients: [],
    keep: 7,
    schedule: "daily",
    bucket: {
      address: "s3:https://s3.example.org/backups",
      pvcSchedule: "0 2 * * *",
      checkSchedule: "17 5 * * *",
      checkDays: 28,
      retention: { last: 2, hourly: 0, daily: 30, weekly: 0, monthly: 12, yearly: 0 },
      appendOnly: false,
      excludeNamespaces: [],
    },
  });
});

describe("site.json", () => {
  const slices = (text: string): Record<string, unknown> =>
    z
      .object({ machines: z.record(z.string(), z.looseObject({})) })
      .parse(JSON.parse(renderSiteJson(parseSite(text, "/x.yaml")))).machines;

  test("backups are in the systems of controllers only if these make them by themselves", () => {
    const withBackup = (more: string): string =>
      inCluster(`  backup: { recipients: [${AGE_KEY}]${more} }`)(SITE);
    expect(slices(withBackup(", schedule: none"))).toEqual(slices(SITE));
    expect(slices(withBackup(", schedule: daily"))).toMatchObject({
      kc1: { cluster: { backup: { recipients: [AGE_KEY], keep: 7, schedule: "daily" } } },
    });
    expect(slices(withBackup(", schedule: daily"))["kw1"]).toEqual(slices(SITE)["kw1"]);
  });

  test("by default, controllers retain volumes, and back up for the keys that age can use", () => {
    const blob = encodeSshStrings(FIDO, Buffer.alloc(32, 1), "ssh:").toString("base64");
    const text = `${SITE}ssh: { operatorKeys: [${FIDO} ${blob}, ${KEY}] }\n`;
    const backup = { recipients: [KEY], keep: 7, schedule: "daily" };
    expect(slices(text)["kc1"]).toMatchObject({ cluster: { retainVolumes: true, backup } });
    expect(renderSiteJson(parseSite(text, "/x.yaml"))).toContain('"version": 7');
    const stated = inCluster(`  backup: { recipients: [${AGE_KEY}] }`)(text);
    expect(slices(stated)["kc1"]).toHaveProperty("cluster.backup.recipients", [AGE_KEY]);
  });

  test("the systems depend only on whether there is a bucket, and older modules refuse it", () => {
    const withBucket = (keys: string): string =>
      inCluster(`  backup: { recipients: [${AGE_KEY}], ${keys} }`)(SITE);
    expect(slices(withBucket(BUCKET))["kw1"]).toMatchObject({ cluster: { pvcBackups: true } });
    const other = withBucket("bucket: rest:https://nas.example.org, checkDays: 7");
    expect(slices(other)).toEqual(slices(withBucket(BUCKET)));
    const unretained = inCluster("  retainVolumes: false")(other);
    expect(renderSiteJson(parseSite(unretained, "/x.yaml"))).toContain('"version": 7');
  });

  test("a controller's slice has what k0s is configured with, a worker's only its version", () => {
    expect(slices(SITE)).toMatchObject({
      kc1: {
        cluster: {
          name: "production",
          k0sVersion: "1.36",
          endpoint: "192.0.2.20",
          sans: [],
          nodeLocalLoadBalancing: true,
          podNetwork: "10.244.0.0/16",
          serviceNetwork: "10.96.0.0/12",
        },
      },
      kw1: { cluster: { name: "production", k0sVersion: "1.36" } },
    });
    expect(slices(SITE)["kw1"]).toHaveProperty("cluster", {
      name: "production",
      k0sVersion: "1.36",
    });
    const none = SITE.replace(/(kw2:\n.*\n) {4}role: worker\n/, "$1");
    expect(slices(none)["kw2"]).not.toHaveProperty("cluster");
  });

  test("what restarts no k0s is in no slice", () => {
    const edited = inVm(
      "kw1",
      'labels: { a: b }\n    taints: ["a:NoExecute"]',
    )(
      inCluster(
        `  caFingerprint: ${"ab".repeat(32)}\n  maxUnavailable: 2\n  drain: { timeout: 5m }`,
      )(SITE),
    );
    expect(slices(edited)).toEqual(slices(SITE));
  });

  test("a new controller changes no other slice", () => {
    const { kc3, ...others } = slices(SITE);
    expect(kc3).toBeDefined();
    expect(slices(without("kc3"))).toEqual(others);
  });
});
