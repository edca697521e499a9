/** Follows docs/operations.md#ssh-keys, with a hypervisor whose keys the site does not manage. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { operatorKey, sshConfigFile } from "../../../dev/lab/machines/ssh";
import { followRemedy } from "../../remedies/follow";
import { soakDescribe } from "../../selection";
import { keygen } from "../../ssh/sshd";
import { bootId, execute, on } from "../lab";
import { operatorOf } from "../operator";
import type { Changes } from "../operator";
import { SiteCopy } from "../site";

const ONLY = { "hypervisors.hv2": undefined, "vms.kw1": undefined, "vms.kw2": undefined };
const site = new SiteCopy();
const operator = operatorOf(site, ONLY);

soakDescribe("a hypervisor with one VM", () => {
  let directory: string;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-test-"));
    await site.converge(ONLY);
  });
  afterAll(async () => {
    await site.release();
    rmSync(directory, { recursive: true });
  });

  test("the SSH key is replaced, and the old key stays until the new one is in use", async () => {
    const file = join(directory, "key");
    const [oldKey, newKey] = [operatorKey.publicKey, keygen(file)];
    const withNewKey = (command: string): Promise<string> =>
      execute("ssh", "-F", sshConfigFile, "-o", "IdentitiesOnly=yes", "-i", file, "hv1", command);
    const authorize = (...keys: string[]): string =>
      `printf '%s operator\\n' '${keys.join("' '")}' >/root/.ssh/authorized_keys`;
    const keys = (operatorKeys: string[], ...identityFiles: string[]): Changes => ({
      ssh: { operatorKeys, identityFiles },
    });
    const before = await bootId("kc1");
    try {
      await followRemedy(operator, {
        refused: keys([newKey]),
        says: ["removes the key with which this run logs in", "Keep the old key in ssh.operator"],
        steps: [
          () => on("hv1", authorize(oldKey, newKey)),
          keys([oldKey, newKey]),
          () => withNewKey(authorize(newKey)),
          keys([newKey], file),
        ],
      });
      await expect(on("kc1", "true")).rejects.toThrow("Permission denied");
    } finally {
      await withNewKey(authorize(oldKey));
      await operator.up(keys([oldKey], file));
    }
    expect(await bootId("kc1")).toBe(before);
  });
});
