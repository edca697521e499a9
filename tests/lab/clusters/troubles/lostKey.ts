/** The operator's key is lost. A new key opens the hypervisors, but the guests do not know it. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { keygen } from "../../../ssh/sshd";
import { expectNoChanges, failingPreview, ok, on, program, up } from "../../lab";
import { siteWith } from "./site";

const onHosts = (command: string): Promise<string[]> =>
  Promise.all(["hv1", "hv2"].map((host) => on(host, command)));
const starts = (): Promise<string[]> => onHosts("systemctl show -P InvocationID 'microvm@*'");
const keysOfC1 = (): Promise<string> =>
  on("hv1", "cat /var/lib/microvms/c1/etc/ssh/authorized_keys.d/root");

export function lostKey(): void {
  test("the preview names authorize-keys, and then up needs no restart", async () => {
    const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-test-"));
    const file = join(directory, "key");
    const key = keygen(file, "-C", "new-operator");
    const [before, oldKeys] = [await starts(), await keysOfC1()];
    await onHosts(`echo '${key}' >>/root/.ssh/authorized_keys`);
    try {
      await siteWith({ ssh: { agent: false, identityFiles: [file], operatorKeys: [key] } });
      const text = await failingPreview();
      expect(text).toMatch(/c1 .* refused every key.*\n.*key is lost.*authorize-keys/);
      expect(text).not.toMatch(/restore a backup/i);
      expect(await keysOfC1()).toBe(oldKeys);
      expect(await ok(program("authorize-keys"))).toContain("c1: accepts the keys");
      await up();
      await expectNoChanges();
      expect(await keysOfC1()).toBe(key);
      expect(await starts()).toEqual(before);
    } finally {
      await siteWith({ "ssh.identityFiles": [file] });
      await up();
      await siteWith();
      await up();
      await onHosts("sed -i '/ new-operator$/d' /root/.ssh/authorized_keys");
      rmSync(directory, { recursive: true });
    }
    expect(await keysOfC1()).toBe(oldKeys);
  });
}
