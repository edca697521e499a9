/** The SSH host key that a VM has already: on its hypervisor, or as far as the state knows. */
import { ProviderError, errorText } from "../../base/errors";
import { otherOwnerUrn, refuseOtherOwners, stackOwnership } from "../../base/ownership";
import type { HostFacts } from "../../clients/host/facts/hostFacts";
import { isVmDown } from "../../clients/host/facts/vmFacts";
import { GuestHostKey, KEY_FORMAT } from "../../contract/guestKey";
import { VMS_DIRECTORY } from "../../contract/names";
import type { HostPool } from "../../provider/lifecycle/pool";
import type { VmModel } from "../../site/model";
import { resourceToken, selectResources } from "../pulumi/resources";
import { withRevealedSecrets } from "./stack";
import type { StackState } from "./state";

const READ_SECONDS = 120;

/** Empty if the VM has no key yet. */
export interface ExistingVmHostKey {
  key?: GuestHostKey;
  publicKey?: string;
  /** Why the hypervisor was not read. */
  unread?: string;
}

/**
 * Reads the key from the VM's hypervisor. That may not exist before the first `up`, so one that
 * cannot be read is no error.
 */
export async function findVmHostKey(
  pool: HostPool,
  state: StackState,
  vm: VmModel,
  signal: AbortSignal,
): Promise<ExistingVmHostKey> {
  const { hypervisor: host } = vm;
  const closed = pool.closed(host);
  if (closed === "forgotten") return { unread: `${host} is ${closed}` };
  if (closed !== undefined) return recorded(state, vm, `${host} is ${closed}`);
  const urn = `${state.prefix}${resourceToken("MicroVm")}::${vm.name}`;
  const call = { urn, deadline: Date.now() + READ_SECONDS * 1000, signal, status: () => undefined };
  let facts: HostFacts;
  try {
    facts = await pool.get(host).read(call);
  } catch (error) {
    if (signal.aborted || !(error instanceof ProviderError)) throw error;
    return recorded(state, vm, errorText(error));
  }
  const name = directoryOf(facts, state, vm, urn);
  const parameters = { name, machine_id: facts.machineId };
  const lines = await pool.get(host).ask(call, "host-key-read", parameters);
  const place = `${VMS_DIRECTORY}/${name}/etc/ssh/ssh_host_ed25519_key`;
  if (lines.length === 0) {
    if (isVmDown(facts.vms.get(name))) return {};
    throw new ProviderError(
      "checks",
      `${host}: VM ${name} runs, but ${place} is missing`,
      "Copy the key of the guest there. For a new key, stop the VM first.",
    );
  }
  const key = GuestHostKey.parse(Buffer.from(lines.join(""), "base64").toString());
  if (key !== undefined) return { key, publicKey: key.publicKey };
  const remedy = "For a new key, stop the VM and delete that file.";
  throw new ProviderError("checks", `${host}: ${place} is not ${KEY_FORMAT}`, remedy);
}

/** The directory whose /etc share the VM gets. Throws if `up` would not take it. */
function directoryOf(facts: HostFacts, state: StackState, vm: VmModel, urn: string): string {
  const { records, vms } = facts;
  const { hypervisor: host, renamedFrom = vm.name } = vm;
  const ownerOf = (name: string): string =>
    stackOwnership(records.get(`vms/${name}`) ?? records.get(`shares/${name}`), { urn });
  const isUnmoved =
    !vms.has(vm.name) && vms.has(renamedFrom) && otherOwnerUrn(ownerOf(renamedFrom)) === undefined;
  const name = isUnmoved ? renamedFrom : vm.name;
  refuseOtherOwners(ownerOf(name), `${host}: VM ${name}`);
  const isKnown = ownerOf(name) !== "missing" || vm.import || outputsOf(state, vm).length > 0;
  if (isKnown || vms.get(name)?.current === undefined) return name;
  throw new ProviderError(
    "foreign",
    `${host}: VM ${name} exists, but no stack has a record of it`,
    "To adopt it, set import: true on the VM. Otherwise give this VM another name.",
  );
}

const outputsOf = ({ resources }: StackState, vm: VmModel) =>
  selectResources(withRevealedSecrets(resources), "MicroVm")
    .map(({ outputs }) => outputs)
    .filter(({ name }) => name === vm.name || name === vm.renamedFrom);

/** Throws for an imported VM that the state lacks: it has a key, and only its host knows it. */
function recorded(state: StackState, vm: VmModel, unread: string): ExistingVmHostKey {
  const [publicKey] = outputsOf(state, vm).flatMap(({ guestHostKey }) => guestHostKey || []);
  if (publicKey !== undefined) return { publicKey, unread };
  if (!vm.import) return { unread };
  throw new Error(`${vm.name} has import: true, and its key cannot be read: ${unread}`);
}
