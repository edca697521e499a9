/** The join tokens and the kubeconfigs of a controller. */
import { X509Certificate } from "node:crypto";
import { existsSync, readFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { holds, matches, same, type Report } from "../report";
import {
  DATA_DIR,
  json,
  namesIn,
  namesOf,
  output,
  parseKubeconfig,
  refusal,
  token,
  tokenIdOf,
  unpackToken,
  type Cluster,
} from "./cluster";
import type { Machine } from "./machine";

export async function tokens(report: Report, { k1 }: Cluster): Promise<void> {
  for (const [role, user, port] of [
    ["controller", "controller-bootstrap", 9443],
    ["worker", "kubelet-bootstrap", 6443],
  ] as const) {
    await report.check(`token create --role ${role}`, async () => {
      const text = await token(k1, role);
      matches(text, /^[A-Za-z0-9+/]+=*\n?$/, "one line of base64");
      const server = `https://${k1.address}:${port}`;
      const names = { cluster: "k0s", context: "k0s", user, server };
      same(namesOf(unpackToken(text)), names);
      const id = tokenIdOf(text);
      matches(id, /^[a-z0-9]{6}$/);
      const secrets = await namesIn(k1, "secret", "-n", "kube-system");
      holds(secrets.includes(`bootstrap-token-${id}`), `the Secret of ${id}`);
      const list = output(await k1.k0s("token", "list", "--role", role));
      matches(list, new RegExp(`^ID +ROLE +EXPIRES AT *\\n${id} +${role} +\\d{4}-.*Z *\\n$`));
      same(output(await k1.k0s("token", "invalidate", id)), `token ${id} deleted successfully\n`);
    });
  }
  await report.check("token create of another role: exit 1", async () => {
    matches(
      refusal(await k1.k0s("token", "create", DATA_DIR, "--role", "master")),
      /unsupported role "master"/,
    );
  });
  await report.check("token list: none of the role prints nothing", async () => {
    const id = tokenIdOf(await token(k1, "controller"));
    same(output(await k1.k0s("token", "list", "--role", "worker")), "");
    output(await k1.k0s("token", "invalidate", id));
  });
  await report.check("token list without role: exit 1", async () => {
    matches(
      refusal(await k1.k0s("token", "list")),
      /^Error: unsupported role ""; supported roles are "controller" and "worker"$/m,
    );
  });
}

export async function tokenInvalidation(report: Report, { k1 }: Cluster): Promise<void> {
  await report.check(
    "the Secret of a token takes a label, and the token ends with it",
    async () => {
      const own = tokenIdOf(await token(k1, "worker"));
      const other = tokenIdOf(await token(k1, "worker"));
      const secrets = (...words: string[]) => k1.k0s("kubectl", ...words, "-n", "kube-system");
      output(await secrets("label", "secret", `bootstrap-token-${own}`, "pulumi-microvm/joins=w1"));
      output(await secrets("delete", "secrets", "--selector=pulumi-microvm/joins=w1"));
      const list = output(await k1.k0s("token", "list", "--role", "worker"));
      holds(!list.includes(own) && list.includes(other), list);
      output(await k1.k0s("token", "invalidate", other));
      output(await secrets("delete", "secrets", "--selector=pulumi-microvm/joins=w1"));
    },
  );
  await report.check("token invalidate of an unknown id succeeds", async () => {
    same(
      output(await k1.k0s("token", "invalidate", "zzzzzz")),
      "token zzzzzz deleted successfully\n",
    );
  });
  await report.check("token invalidate of a whole token: exit 1, and the token stays", async () => {
    const text = await token(k1, "worker");
    matches(
      refusal(await k1.k0s("token", "invalidate", text.trim())),
      /invalid resource name "bootstrap-token-H4s/,
    );
    const list = output(await k1.k0s("token", "list", "--role", "worker"));
    holds(list.includes(tokenIdOf(text)), "the token is in the list");
    output(await k1.k0s("token", "invalidate", tokenIdOf(text)));
  });
}

export async function expectLastingCertificates({ data }: Machine): Promise<void> {
  for (const name of ["server", "admin", "front-proxy-client", "etcd/server", "etcd/peer"]) {
    const { validTo } = new X509Certificate(await readFile(join(data, "pki", `${name}.crt`)));
    holds(new Date(validTo).getFullYear() >= new Date().getFullYear() + 9, `${name}: ${validTo}`);
  }
}

export async function kubeconfigs(report: Report, { k1 }: Cluster): Promise<void> {
  const server = `https://${k1.address}:6443`;
  await report.check("certificatesExpireAfter applies to what each CA signs", () =>
    expectLastingCertificates(k1),
  );
  await report.check("kubeconfig admin", async () => {
    const file = parseKubeconfig(output(await k1.k0s("kubeconfig", "admin")));
    same(namesOf(file), { cluster: "local", context: "Default", user: "user", server });
    const ca = readFileSync(join(k1.data, "pki", "ca.crt")).toString("base64");
    same(file.clusters[0]?.cluster["certificate-authority-data"], ca, "CA");
  });
  await report.check("kubeconfig create: its identity is in the PKI, and works", async () => {
    const text = output(
      await k1.k0s(
        "kubeconfig",
        "create",
        "operator",
        DATA_DIR,
        "--groups",
        "system:masters",
        "--certificate-expires-after",
        "8760h",
        "--context-name",
        "x",
      ),
    );
    const file = parseKubeconfig(text);
    same(namesOf(file), { cluster: "x", context: "x", user: "operator", server });
    const certificate = readFileSync(join(k1.data, "pki", "operator.crt")).toString("base64");
    same(file.users[0]?.user["client-certificate-data"], certificate, "certificate");
    holds(existsSync(join(k1.data, "pki", "operator.key")), "pki/operator.key");
    const path = k1.write("operator.conf", text);
    const who = z
      .object({ status: z.object({ userInfo: z.object({ username: z.string() }) }) })
      .parse(await json(k1, "--kubeconfig", path, "auth", "whoami"));
    same(who.status.userInfo.username, "operator");
  });
}
