/** Grows the mounted file system of a volume in its guest. */
import { errorWithoutRemedy } from "../../../base/errors";
import { ANSWER_SECONDS } from "../../../clients/host/guest";
import { readGuestFacts } from "../../../clients/host/guestLogin";
import { BYTES_PER_MIB } from "../../../contract/sizes";
import type { Context } from "../../lifecycle/resource";
import type { Inputs } from "./state";

/**
 * Grows the file system to the size of its disk. Can be repeated. If the guest cannot do it, this
 * only warns and returns false: an error would keep the VM, which depends on its volumes, from
 * getting the change that repairs its guest.
 */
export async function growFileSystemInGuest(context: Context, volume: Inputs): Promise<boolean> {
  const { host, vm } = volume;
  try {
    const address = await addressOf(context, volume);
    if (address === undefined) throw new Error("its address is not stated");
    if (volume.label === "") throw new Error("it has no label to find it by");
    await grow(context, volume, address);
    return true;
  } catch (error) {
    if (context.signal.aborted) throw error;
    const cause = errorWithoutRemedy(error);
    context.log.warning(
      context.urn,
      `${host}: volume ${vm}.${volume.name} has its new size, ` +
        `but guest ${vm} could not grow the file system in it: ${cause}\n` +
        "  The next up tries again. To grow it without a login, stop the VM first.",
    );
    return false;
  }
}

/** The same run may change the address later: the guest still has the one that the host knows. */
async function addressOf(context: Context, volume: Inputs): Promise<string | undefined> {
  const facts = await context.pool.get(volume.host).read(context);
  return facts.vms.get(volume.vm)?.guestAddress ?? volume.address;
}

async function grow(context: Context, volume: Inputs, address: string): Promise<void> {
  const { fsType, label, sizeMiB } = volume;
  const guest = { name: volume.vm, address };
  const host = context.pool.guest(volume.host, guest);
  const { machineId } = await readGuestFacts(host, guest, context, ANSWER_SECONDS);
  context.status("growing the file system in the guest");
  await host.operate(context, {
    script: "guest-grow",
    machineId,
    parameters: { fs: fsType, label, bytes: String(sizeMiB * BYTES_PER_MIB) },
    seconds: context.workSeconds,
  });
}
