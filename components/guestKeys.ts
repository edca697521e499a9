/** The SSH host keys of guests as secrets: docs/operations.md#a-key-for-sops-nix-and-agenix. */
import { ownCommand, pulumiCommand } from "../src/contract/commands";
import { GuestHostKey, KEY_FORMAT, guestKeySecretName } from "../src/contract/guestKey";
import type { SiteModel } from "../src/site/model";
import * as pulumi from "./sdk/pulumi";

/** The secret of each VM that has one. Throws a RunError if one is not a key. */
export function readGuestKeySecrets({ vms }: SiteModel): Record<string, pulumi.Output<string>> {
  const config = new pulumi.Config();
  const found = vms.flatMap(({ name, nameInSite = name, renamedFrom = nameInSite }) => {
    const secret = [nameInSite, renamedFrom].map(guestKeySecretName).find((one) => config.get(one));
    return secret === undefined ? [] : [{ name, secret }];
  });
  const faults = found
    .filter(({ secret }) => GuestHostKey.parse(config.require(secret)) === undefined)
    .map(
      ({ name, secret }) =>
        `the secret ${secret} of the stack is not ${KEY_FORMAT}; run: ` +
        `${pulumiCommand("config rm", secret)} && ${ownCommand(`guest-key ${name}`)}`,
    );
  if (faults.length > 0) throw new pulumi.RunError(faults.join("\n"));
  return Object.fromEntries(found.map(({ name, secret }) => [name, config.requireSecret(secret)]));
}

/**
 * Warns of a key that no VM has under its name. A renamed VM would lose it with `renamedFrom`, and
 * a new VM of that name would get it.
 */
export function warnOfStrayGuestKeys({ vms }: SiteModel): void {
  const prefix = `${pulumi.getProject()}:${guestKeySecretName("")}`;
  for (const key of Object.keys(pulumi.allConfig()).filter((one) => one.startsWith(prefix))) {
    const owner = key.slice(prefix.length);
    if (vms.some(({ name, nameInSite = name }) => nameInSite === owner)) continue;
    const secret = guestKeySecretName(owner);
    const renamed = vms.find(({ renamedFrom }) => renamedFrom === owner)?.name;
    void pulumi.log.warn(
      renamed === undefined
        ? `the secret ${secret} belongs to no VM. If the VM has a new name, run: ` +
            `${ownCommand("guest-key NAME")}. If nobody needs this secret any more, run: ` +
            pulumiCommand("config rm", secret)
        : `the key of ${renamed} is the secret ${secret}, which it finds only by renamedFrom. ` +
            `To rename the secret, run: ${ownCommand(`guest-key ${renamed}`)}`,
    );
  }
}
