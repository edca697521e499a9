/** A new cluster beside the backups of an earlier one needs consent, also under plain Pulumi. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { CONSENT_ENV } from "../../../src/contract/consent";
import { requireConsentToNewCluster } from "../../../src/backups/provider/newClusterGuard";
import { ONE, operatorOf } from "../../remedies/cluster/common";
import { ClusterOperator } from "../../remedies/cluster/operator";

const environment = process.env;
beforeEach(() => (process.env = { ...environment }));
afterEach(() => {
  process.env = environment;
  jest.restoreAllMocks();
});

const wordIn = (text: string): string | undefined => /CONSENT=(\S+)/.exec(text)?.[1];

test("a backup on a host stops the preview and the up, until its word is given", async () => {
  const operator = new ClusterOperator();
  operator.machines.backups.push("hv1");
  const says = /new, empty cluster, but the backup \S+ of an earlier one is on hv1\n.* recover/;
  await expect(operator.preview(ONE)).rejects.toThrow(says);
  await expect(operator.upWithoutPreview(ONE)).rejects.toThrow(says);

  process.env[CONSENT_ENV] = wordIn(await operator.refusal(ONE));
  operator.machines.backups.push("hv1");
  process.env[CONSENT_ENV] = wordIn(await operator.refusal(ONE));
  await operator.up(ONE);
  await operator.expectEmptyPreview(ONE);
});

test("a recovery needs no word", async () => {
  const operator = new ClusterOperator();
  operator.machines.backups.push("hv1");
  operator.stack.settings = { isRecovery: true };
  await operator.up(ONE);
  await operator.expectEmptyPreview(ONE);
});

describe("the bucket", () => {
  const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-restic-"));
  afterAll(() => rmSync(directory, { recursive: true }));

  /** `restic`: the script of that program. Its exit code is 10 without a repository. */
  async function check(restic: string | undefined, backupRepository = "s3:https://s3/site.lab") {
    const file = join(directory, "restic");
    const { stack } = await operatorOf(ONE);
    rmSync(file, { force: true });
    if (restic !== undefined) writeFileSync(file, `#!/bin/sh\n${restic}\n`, { mode: 0o755 });
    process.env["PATH"] = directory;
    const bucket = { backupRepository, backupCredentials: { RESTIC_PASSWORD: "a" } };
    return stack.command((_, context) => {
      Object.assign(context.pool.config, bucket);
      return requireConsentToNewCluster(context, { name: "lab" });
    });
  }

  const having = (end: string): string => `
    [ "$RESTIC_PASSWORD" = a ] || exit 12
    case $1:$RESTIC_REPOSITORY in
      cat:*${end}) echo '{"id":"1"}' ;;
      snapshots:*) echo '[{"id":"2","time":"","paths":[]}]' ;;
      *) exit 10 ;;
    esac`;

  test("without repositories is no obstacle", async () => {
    await expect(check("exit 10")).resolves.toBeUndefined();
  });

  test.each([
    ["a backup of the cluster", having(".cluster"), /a backup of an earlier one is in the bucket/],
    ["backups of PVCs", having(".lab"), /the PVCs of an earlier one is in the bucket/],
    ["another password", "exit 12", /may have backups: s3:\S+: [^]*backup setup/],
    ["no restic to read it", undefined, /may have backups: .*\n.*Install it/],
  ])("with %s is refused", async (_, restic, says) => {
    await expect(check(restic)).rejects.toThrow(says);
  });

  test("that only the tree names is refused", async () => {
    await expect(check("exit 10", "")).rejects.toThrow(/still has K8up/);
  });
});
