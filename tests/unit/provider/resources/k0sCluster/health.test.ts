/** What K0sCluster warns of, before it breaks the cluster. */
import { asRead } from "../../../../../src/base/reading";
import { DOCS } from "../../../../../src/contract/manual";
import { clusterWarnings } from "../../../../../src/provider/resources/k0sCluster/health";
import { refuseClusterChange } from "../../../../../src/provider/resources/k0sCluster/refusals";
import { RUNNING, view, wanted } from "./clusterViews";

const DAY_MS = 24 * 3600 * 1000;
const inDays = (days: number): Date => new Date(Date.now() + days * DAY_MS);
const day = (date: Date): string => date.toISOString().slice(0, 10);

test("nothing is said of a healthy cluster", () => {
  const seen = view([{ ...RUNNING, certificatesExpire: inDays(61) }]);
  expect(clusterWarnings(wanted(1), seen)).toEqual([]);
});

test("certificates that expire in less than 60 days, with the restart that renews them", () => {
  const [soon, later] = [inDays(59), inDays(300)];
  const certificates = new Map([
    ["kc1", later],
    ["kc2", soon],
    ["kc3", later],
  ]);
  // Only one controller is looked at while nothing is wrong.
  const seen = view([{ ...RUNNING, certificatesExpire: later }], { certificates });
  expect(clusterWarnings(wanted(3), seen)).toEqual([
    `kc2: its certificates of k0s expire on ${day(soon)}.\n  A restart renews them: ` +
      "pulumi-microvm restart kc2",
  ]);
});

test("expired certificates are refused where no API answers, since waiting does not help", () => {
  const expired = { ...RUNNING, certificatesExpire: inDays(-1) };
  const silent = view([{ ...expired, isApiReady: false }, "silent"]);
  expect(clusterWarnings(wanted(2), silent)).toEqual([
    expect.stringContaining("kc1: its certificates of k0s expired on"),
  ]);
  const refuse = (seen: typeof silent) => () =>
    refuseClusterChange(
      { urn: "urn:pulumi:lab::pulumi-microvm::T::n" },
      wanted(2),
      seen,
      undefined,
      undefined,
    );
  expect(refuse(silent)).toThrow(/have expired on kc1, .*\n .*systemctl restart k0s/);
  expect(refuse(view([expired, RUNNING]))).not.toThrow();
});

describe("after a clock was ahead", () => {
  const owner = { urn: "urn:pulumi:lab::pulumi-microvm::T::n" };
  const refuse =
    (...given: Parameters<typeof view>[0]) =>
    () =>
      refuseClusterChange(owner, wanted(given.length), view(given), undefined, undefined);
  const ahead = { ...RUNNING, certificatesBegin: inDays(0.1), isApiReady: false };

  test("certificates that are not valid yet are refused, with the restart", () => {
    expect(refuse(ahead)).toThrow(/not valid yet on kc1, .*\n .*clocks.*systemctl restart k0s/);
    expect(refuse({ ...ahead, certificatesBegin: new Date(Date.now() + 5_000) })).not.toThrow();
  });

  test("they are a warning while another API answers", () => {
    expect(refuse(ahead, RUNNING)).not.toThrow();
    expect(clusterWarnings(wanted(2), view([ahead, RUNNING]))).toEqual([
      expect.stringMatching(/^kc1: .* not valid yet.\n.*ssh kc1 systemctl restart k0s$/),
    ]);
  });

  test("no restart is advised for a CA that is not valid yet", () => {
    expect(refuse({ ...ahead, caBegins: inDays(0.1) })).toThrow(
      /the CA of k0s is not valid before .*\n .*does not renew it/,
    );
  });
});

test("a CA that expires, once, and no restart as its remedy", () => {
  const [soon, later] = [inDays(179), inDays(181)];
  const bothWith = (caExpires: Date) => [
    { ...RUNNING, caExpires },
    { ...RUNNING, caExpires },
  ];
  expect(clusterWarnings(wanted(2), view(bothWith(later)))).toEqual([]);
  expect(clusterWarnings(wanted(2), view(bothWith(soon)))).toEqual([
    `the CA of production expires on ${day(soon)}. A restart does not renew it.\n` +
      `  Plan its replacement: ${DOCS}/operations.md#the-certificates-of-k0s`,
  ]);
  const expired = { caExpires: inDays(-1), certificatesExpire: inDays(-1), isApiReady: false };
  const owner = { urn: "urn:pulumi:lab::pulumi-microvm::T::n" };
  expect(() =>
    refuseClusterChange(owner, wanted(1), view([{ ...RUNNING, ...expired }]), undefined, undefined),
  ).toThrow(/the CA of k0s has expired on .*, so no API answers\n .*does not renew it/);
});

test.each([
  ["NOSPACE", "recovery.md#a-full-etcd"],
  // With this alarm, up could not remove a member.
  ["CORRUPT", "recovery.md#the-alarm-corrupt"],
])("the alarm %s of etcd, once, with the remedy", (alarm, guide) => {
  const alarmed = { ...RUNNING, etcdAlarms: asRead([alarm, alarm]) };
  const [warning, ...more] = clusterWarnings(wanted(2), view([alarmed, alarmed]));
  expect(warning).toMatch(new RegExp(`^etcd of production has the alarm ${alarm}: `));
  expect(warning?.endsWith(`docs/${guide}`)).toBe(true);
  expect(more).toEqual([]);
});

describe("a member of etcd that is not in the site", () => {
  const etcdMembers = {
    kc1: "https://192.0.2.21:2380",
    stranger: "https://192.0.2.99:2380",
  };
  const joined = (founder?: string) =>
    view([{ ...RUNNING, etcdMembers }], founder === undefined ? {} : { founder });

  test("is named, with the command that removes it", () => {
    expect(clusterWarnings(wanted(1), joined())).toEqual([
      expect.stringMatching(/192\.0\.2\.99, .*k0s etcd leave --peer-address 192\.0\.2\.99$/),
    ]);
  });

  test("is left alone if it joined a cluster that this stack has founded", () => {
    const owner = { urn: "urn:pulumi:lab::pulumi-microvm::T::n" };
    const refuse = (founder?: string) => () =>
      refuseClusterChange(owner, wanted(1), joined(founder), undefined, undefined);
    expect(refuse("kc1")).not.toThrow();
    expect(refuse()).toThrow("etcd of production has members that are not in the site");
  });
});
