/** `apply` runs only the plan that was reviewed, and no report of that plan has a secret. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readFileSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { STACK, lab, program, pulumi } from "../lab";

/** Requires a stack that is up. */
export function planHash(): void {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-report-"));

  /** A new private key in the stack's configuration. Returns a line from its middle. */
  async function useKey(name: string): Promise<string> {
    const file = join(directory, name);
    execFileSync("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", file]);
    const key = readFileSync(file, "utf8");
    rmSync(file);
    const set = ["config", "set", "--secret", "sshPrivateKey", STACK];
    await lab(["exec", "pulumi", ...set], key);
    return key.split("\n")[3] ?? "";
  }

  afterAll(async () => {
    await pulumi("config", "rm", "sshPrivateKey", STACK);
    rmSync(directory, { recursive: true, force: true });
  });

  test("no report contains a secret; a changed secret is another plan: not applied", async () => {
    const canary = await useKey("first");
    const out = join(directory, "out");
    const seen = await program("preview", "--json", "--out", out);
    expect(seen.code).toBe(0);
    const { hash } = z.object({ hash: z.string() }).parse(JSON.parse(seen.stdout));
    const files = readdirSync(out).map((name) => readFileSync(join(out, name), "utf8"));
    expect(files).toHaveLength(3);
    for (const text of [seen.text, ...files]) expect(text).not.toContain(canary);
    // The report shows the place of the secret.
    expect(seen.stdout).toMatch(/"privateKey"[^]*"\[secret\]"/);

    await useKey("second");
    const applied = await program("apply", "--hash", hash);
    expect(applied.text).toMatch(/The plan differs from the one of --hash: nothing was changed/);
    expect(applied.code).toBe(4);
  });
}
