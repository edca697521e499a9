/** One controller: from nothing until it is ready, what it answers, and its files. */
import { existsSync, statSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { waitFor } from "../../../support/progress";
import { holds, matches, same, type Report } from "../report";
import {
  DATA_DIR,
  joined,
  listOf,
  memberList,
  memberOf,
  memberWhen,
  messageWhen,
  namesIn,
  output,
  patchLeave,
  ready,
  refusal,
  startController,
  type Cluster,
} from "./cluster";

export async function beforeTheStart(report: Report, { k1 }: Cluster): Promise<void> {
  await report.check("version: one line", async () => {
    matches(output(await k1.k0s("version")), /^v1\.\d+\.\d+\+k0s\.\d+\n$/);
  });
  await report.check("status without k0s: exit 1, names the socket", async () => {
    matches(
      refusal(await k1.k0s("status", "-o", "json")),
      /^Error: status: can't get "status" via "\/run\/k0s\/status\.sock"/m,
    );
  });
  await report.check("backup without k0s: exit 1", async () => {
    const backup = (dataDir: string) => k1.k0s("backup", dataDir, "--save-path=-");
    matches(refusal(await backup(DATA_DIR)), /cannot find data-dir \(\/var\/lib\/k0s\)/);
    matches(refusal(await backup(`--data-dir=${k1.directory}`)), /unable to detect cluster status/);
  });
  await report.check("kubeconfig admin without PKI: exit 1", async () => {
    matches(refusal(await k1.k0s("kubeconfig", "admin")), /admin PKI file ".*" not found/);
  });
  await report.check(
    "a token file that is missing or empty is an error, and founds nothing",
    async () => {
      for (const [file, problem] of [
        [join(k1.directory, "no-such-token"), /token file .* not found/],
        [k1.write("empty-token", ""), /token file .* is empty/],
        [k1.write("text-token", "not a token"), /failed to decode token/],
      ] as const) {
        startController(k1, `--token-file=${file}`);
        same(await k1.ended(60), 1, `exit code: ${String(problem)}`);
        matches(k1.log, problem);
      }
      holds(!existsSync(join(k1.data, "etcd", "member")), "no data of etcd");
    },
  );
  await report.check("a start fails while a command tests the lock of k0s", async () => {
    const start = [k1.binary, "controller", `--config=${k1.config}`, "--token-file=/no-token"];
    const answer = await k1.run(["flock", "--shared", "/run/k0s/k0s.yaml.lock", ...start]);
    matches(refusal(answer), /another k0s process is still running/);
  });
}

export async function founding(report: Report, { k1, limits }: Cluster): Promise<void> {
  await report.step(
    "the first controller founds a cluster, and answers when it is ready",
    async () => {
      startController(k1);
      same((await k1.k0s("status")).code, 1, "exit code of status right after the start");
      await ready(k1, limits.ready);
    },
  );
  // `status` answers before these are there.
  await report.step("then it has an EtcdMember object and three leases", async () => {
    await memberWhen(k1, "k1", "Joined True", limits.ready, (object) => joined(object) === "True");
    await waitFor("the leases", limits.ready, async () => {
      const leases = await namesIn(k1, "lease", "-n", "kube-node-lease");
      return leases.length === 3 ? undefined : leases.join(", ");
    });
  });
}

export async function statusOutput(report: Report, { k1 }: Cluster): Promise<void> {
  await report.check("status in text", async () => {
    matches(
      output(await k1.k0s("status")),
      /^Version: v\S+\nProcess ID: \d+\nRole: controller\nWorkloads: false\nSingleNode: false\n/,
    );
  });
  await report.check("status in JSON", async () => {
    const text = output(await k1.k0s("status", "-o", "json"));
    matches(text, /^\{\n {3}"Version": "/, "indent");
    const status = z
      .object({
        Version: z.string(),
        Pid: z.number(),
        PPid: z.number(),
        Role: z.literal("controller"),
        SysInit: z.literal(""),
        StubFile: z.literal(""),
        Workloads: z.literal(false),
        SingleNode: z.literal(false),
        Args: z.array(z.string()),
        WorkerToAPIConnectionStatus: z.object({ Message: z.string(), Success: z.boolean() }),
        ClusterConfig: z.object({ spec: z.object({ api: z.object({ address: z.string() }) }) }),
        K0sVars: z.object({
          DataDir: z.string(),
          StartupConfigPath: z.string(),
          InvocationID: z.string(),
        }),
      })
      .parse(JSON.parse(text));
    same(status.ClusterConfig.spec.api.address, k1.address);
    same(status.K0sVars.DataDir, "/var/lib/k0s");
    same(status.K0sVars.StartupConfigPath, k1.config);
  });
}

export async function apiAndEtcd(report: Report, { k1 }: Cluster): Promise<void> {
  await report.check("its EtcdMember object", async () => {
    const object = await memberOf(k1, "k1");
    const labels = object?.metadata.labels ?? {};
    same(labels["k0s.k0sproject.io/controller-lease"], "k0s-ctrl-k1");
    matches(labels["k0s.k0sproject.io/shutdown-on-leave"] ?? "", /^[0-9a-f]{32}$/);
    same(object?.spec, {});
    same(object?.status?.peerAddress, k1.address);
    matches(object?.status?.memberID ?? "", /^[0-9a-f]{15,16}$/);
    same(object?.status?.reconcileStatus, undefined, "reconcileStatus");
    same(object?.status?.conditions, [
      { type: "Joined", status: "True", message: "Member joined" },
    ]);
  });
  await report.check("its only custom resource is EtcdMember", async () => {
    same(await namesIn(k1, "crd"), ["etcdmembers.etcd.k0sproject.io"]);
  });
  await report.check("its leases", async () => {
    const version = /^v(\d+\.\d+)/.exec(output(await k1.k0s("version")))?.[1] ?? "";
    const leases = await namesIn(k1, "lease", "-n", "kube-node-lease");
    same(leases, ["k0s-ctrl-k1", "k0s-endpoint-reconciler", `k0s-worker-config-${version}`]);
  });
  await report.check("member-list", async () => {
    same(await memberList(k1), listOf(k1));
  });
  await report.check("etcd's JSON gateway lists alarms, with the certificates of k0s", async () => {
    const pki = "/var/lib/k0s/pki";
    const client = ["--cert", `${pki}/apiserver-etcd-client.crt`];
    const key = ["--key", `${pki}/apiserver-etcd-client.key`, "--cacert", `${pki}/etcd/ca.crt`];
    const url = "https://127.0.0.1:2379/v3/maintenance/alarm";
    const answer = await k1.run(["curl", "--silent", ...client, ...key, "--data", "{}", url]);
    matches(output(answer), /^\{"header":\{[^}]*\}\}$/, "no alarms");
  });
  // It does so also without a quorum, where the client port does not answer.
  await report.check("etcd's peer port lists the members, over HTTP/1.1", async () => {
    const pki = "/var/lib/k0s/pki/etcd";
    const client = ["--cert", `${pki}/peer.crt`, "--key", `${pki}/peer.key`];
    const trust = ["--http1.1", "--cacert", `${pki}/ca.crt`];
    const url = `https://${k1.address}:2380`;
    const answer = await k1.run(["curl", "--silent", ...client, ...trust, `${url}/members`]);
    const members = z.array(z.object({ peerURLs: z.array(z.string()) }));
    same(members.parse(JSON.parse(output(answer))), [{ peerURLs: [url] }]);
  });
  await report.check("kubectl get --raw=/readyz prints ok", async () => {
    same(output(await k1.k0s("kubectl", "get", "--raw=/readyz")).trimEnd(), "ok");
  });
}

export async function dataFiles(report: Report, { k1 }: Cluster): Promise<void> {
  await report.check("the database by which a controller resumes", () => {
    holds(existsSync(join(k1.data, "etcd", "member", "snap", "db")), "etcd/member/snap/db");
  });
  await report.check("modes of the files with keys", () => {
    for (const [name, mode] of [
      ["ca.key", 0o640],
      ["ca.crt", 0o644],
      ["admin.conf", 0o600],
      ["sa.key", 0o640],
    ] as const) {
      same(statSync(join(k1.data, "pki", name)).mode & 0o777, mode, name);
    }
  });
}

export async function refusedLeaves(report: Report, { k1, limits }: Cluster): Promise<void> {
  await report.check(
    "etcd leave: refused for the only member, and for an unknown peer",
    async () => {
      matches(
        refusal(await k1.k0s("etcd", "leave", DATA_DIR, `--peer-address=${k1.address}`)),
        /re-configuration failed due to not enough started members/,
      );
      matches(
        refusal(await k1.k0s("etcd", "leave", DATA_DIR, "--peer-address=198.18.50.99")),
        /peer not found: https:\/\/198\.18\.50\.99:2380/,
      );
    },
  );
  await report.check(
    "spec.leave of the only controller is reported, and can be taken back",
    async () => {
      await patchLeave(k1, "k1", true);
      const message =
        "The only active controller cannot leave the etcd cluster; " +
        "either bring another controller online or clear spec.leave";
      await messageWhen(k1, "k1", message, limits.leave);
      await patchLeave(k1, "k1", false);
      same(await memberList(k1), listOf(k1));
    },
  );
}
