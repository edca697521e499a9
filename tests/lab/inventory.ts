/** `init --from-inventory` against the lab's hosts. It installs nothing, and creates no stack. */
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Ansible } from "../../dev/bench/ansible";
import { labKey } from "../../dev/lab/machines/keys";
import { HOSTS } from "../../dev/lab/machines/network";
import { hostKey, sshConfigFile } from "../../dev/lab/machines/ssh";
import { sshFingerprint, sshKeyBlob } from "../../src/clients/ssh/hostKey";
import { writeSetUpPrograms } from "../setUpPrograms";
import { MAIN, execute } from "./lab";

/** Runs it in a directory. Returns what it prints. */
export async function initFromInventory(directory: string, inventory: string): Promise<string> {
  const root = mkdtempSync(join(tmpdir(), "pulumi-microvm-inventory-"));
  const [programs, key] = [join(root, "bin"), join(root, "key.pub")];
  try {
    writeSetUpPrograms(programs);
    const ansible = await Ansible.ensure();
    symlinkSync(join(ansible.programs, "ansible-inventory"), join(programs, "ansible-inventory"));
    writeFileSync(key, labKey("operator").publicKey);
    return await execute(
      ...["sh", "-c", 'PATH=$0:$PATH exec env "$@"', programs],
      ...[`PULUMI_MICROVM_SSH_CONFIG=${sshConfigFile}`, process.execPath, MAIN, "-C", directory],
      ...["init", "--yes", "--from-inventory", join(directory, inventory), "--operator-key", key],
      ...HOSTS.flatMap((host) => ["--host-key", sshFingerprint(sshKeyBlob(hostKey(host)))]),
    );
  } finally {
    rmSync(root, { recursive: true });
  }
}
