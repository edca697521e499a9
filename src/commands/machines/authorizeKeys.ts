/**
 * `pulumi-microvm authorize-keys`: brings `ssh.operatorKeys` into the running guests that refuse
 * our keys, through their hypervisors. It restarts nothing.
 */
import { z } from "zod";
import { ProviderError, hasReason } from "../../base/errors";
import { Wait, retry } from "../../base/wait";
import { revealSecrets } from "../../base/wire";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import { KEY_HOURS, authorizeKeysInGuest, hasOwnKey } from "../../clients/host/guestKeys";
import { GuestLogin } from "../../clients/host/guestLogin";
import { offeredPublicKeys } from "../../clients/ssh/ownKeys";
import { ownCommand } from "../../contract/commands";
import type { HostPool } from "../../provider/lifecycle/pool";
import { isResource } from "../pulumi/resources";
import { loadSiteModel, hostsConfig } from "../stack/site";
import { withHostPool } from "../stack/stackHosts";
import { readStackState } from "../stack/state";
import type { StackState } from "../stack/state";
import { CliError, EXIT, errorText, failUsage } from "../terminal/errors";
import { runInterruptibly } from "../terminal/interrupt";
import type { StackFlags } from "../terminal/target";
import type { Terminal } from "../terminal/terminal";

const VM_SECONDS = 180;
/** virtiofs lets a guest keep the old file for a second. */
const LOGINS = { attempts: 4, pauseMs: 1_000 };

const vmInputs = z.object({
  name: z.string(),
  host: z.string(),
  machineId: z.string(),
  address: z.string().min(1),
});
type Vm = z.infer<typeof vmInputs> & { urn: string };

const AUTHORIZED = "accepts the keys of ssh.operatorKeys now";

export async function runAuthorizeKeys(terminal: Terminal, flags: StackFlags): Promise<void> {
  const model = await loadSiteModel(terminal, flags);
  const vms = vmsOf(await readStackState(terminal, flags));
  // The state has the settings of the lost key.
  const config = await hostsConfig(flags, model);
  const results = new Set<string>();
  const failures = new Set<string>();
  await withHostPool(config, (pool) =>
    runInterruptibly(async (signal) => {
      for (const vm of vms) {
        try {
          const work = (): Promise<string> => authorize(pool, vm, model.operatorKeys, signal);
          const result = await terminal.during(`trying ${vm.name}`, work);
          terminal.print(`${vm.name}: ${result}`);
          results.add(result);
        } catch (error) {
          if (signal.aborted || !(error instanceof ProviderError)) throw error;
          failures.add(errorText(error));
        }
      }
    }),
  );
  if (results.has(AUTHORIZED)) {
    terminal.print(
      `Run ${ownCommand("up")} within ${KEY_HOURS} hours. The keys expire unless the systems of ` +
        "the VMs have them by then.",
    );
  }
  if (failures.size > 0) throw new CliError([...failures].join("\n"), EXIT.failed);
}

function vmsOf({ resources }: StackState): Vm[] {
  return resources.flatMap(({ type, urn, inputs }) => {
    const vm = isResource({ type }, "MicroVm") && vmInputs.safeParse(revealSecrets(inputs)).data;
    return vm ? [{ ...vm, urn }] : [];
  });
}

/** Returns the line for this VM. Writes only to a guest that has refused the login. */
async function authorize(
  pool: HostPool,
  vm: Vm,
  operatorKeys: readonly string[],
  signal: AbortSignal,
): Promise<string> {
  const { name, host, urn } = vm;
  const closed = pool.closed(host);
  if (closed !== undefined) return `skipped: ${host} is ${closed}`;
  const call = { urn, deadline: Date.now() + VM_SECONDS * 1000, signal, status: () => undefined };
  const via = pool.get(host);
  const facts = (await via.read(call)).vms.get(name);
  if (isVmDown(facts)) return "skipped: it does not run";
  const guest = { name, address: facts?.guestAddress ?? vm.address };
  const login = new GuestLogin(via, guest, pool.config, () => false);
  const isAccepted = (attempts: number): Promise<boolean> =>
    retry({ ...LOGINS, attempts, signal }, () => login.attempt(new Wait(name, call)), isRefusal)
      .then(({ client }) => client.end())
      .then(() => true)
      .catch((error: unknown) => {
        if (!isRefusal(error)) throw error;
        return false;
      });
  if (await isAccepted(1)) return "accepts your key already";
  if (!hasOwnKey(operatorKeys, await offeredPublicKeys(pool.configOf(host), pool.config, signal))) {
    failUsage(
      `${name} refuses your keys, and none of them is in ssh.operatorKeys`,
      "Add your public key to ssh.operatorKeys in the site, and run this command again.",
    );
  }
  await authorizeKeysInGuest(via, call, vm, operatorKeys);
  if (await isAccepted(LOGINS.attempts)) return AUTHORIZED;
  throw new ProviderError(
    "authentication",
    `${name}: still refuses your keys, although /etc/ssh/authorized_keys.d/root has them`,
    "Its sshd may not read that file, its clock may be days ahead, or others may write to its " +
      `/etc or /etc/ssh. Check /var/lib/microvms/${name}/etc on ${host}.`,
  );
}

const isRefusal = (error: unknown): error is ProviderError => hasReason(error, "authentication");
