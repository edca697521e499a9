/**
 * Checks the databases of ledger.yaml and pgbench.yaml. Each app has the scripts `count`, which
 * prints the number of its transfers, and `check PATH`, which prints `intact` or `corrupt: WHY`.
 */
import { sshConfigFile, sshTarget } from "../../../dev/lab/machines/ssh";
import { shellQuoted } from "../../../src/base/shell";
import { kubectl } from "../cluster";
import { until } from "../lab";
import { withRestic } from "./bucket";

/** `name`: of its manifests, its Deployment and its PVC. */
export interface Ledger {
  namespace: string;
  name: string;
}

export const SQLITE: Ledger = { namespace: "bank", name: "ledger" };
export const POSTGRESQL: Ledger = { namespace: "branch", name: "pgbench" };

const exec = ({ namespace, name }: Ledger): string =>
  `-n ${namespace} exec -i deployment/${name} --`;

/** Waits until the app has made more transfers than `above`. */
export const countTransfers = (ledger: Ledger, above = 0): Promise<number> =>
  until(`the transfers of ${ledger.name}`, 300, async () => {
    const count = Number(await kubectl("kc1", `${exec(ledger)} /scripts/count`));
    return count > above ? count : undefined;
  });

/** Checks what a pod has in /data. */
export const checkRunning = (ledger: Ledger): Promise<string> =>
  until(ledger.name, 300, () => kubectl("kc1", `${exec(ledger)} /scripts/check /data`));

/**
 * Gets the last snapshot of this kind with plain restic, and checks it in the pod of the app.
 * `moment` is the backup. `live` is its draft, which is a read of the files while the app writes.
 */
export async function checkLastBackup(
  ledger: Ledger,
  password: string,
  read: "moment" | "live",
): Promise<string> {
  const { namespace, name } = ledger;
  const path = `/data/${name}`;
  const script = "rm -rf /tmp/copy; mkdir /tmp/copy; tar -xC /tmp/copy; /scripts/check /tmp/copy";
  const ssh = ["-F", sshConfigFile, ...sshTarget("kc1")];
  ssh.push(`k0s kubectl ${exec(ledger)} sh -ec '${script}'`);
  const verdict = await withRestic(
    password,
    `restic dump --host ${namespace} --path ${path} --tag read=${read} latest:${path} / |
      ssh ${ssh.map(shellQuoted).join(" ")}`,
  );
  return verdict.trim();
}
