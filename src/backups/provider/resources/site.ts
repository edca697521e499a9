/**
 * `SiteBackup`: the user's Git repository in the bucket. The passphrase of the stack opens it, and
 * decrypts the password of all other backups in its Pulumi.STACK.yaml. So after a fire, the keys of
 * the bucket and the passphrase bring everything back. No member of the cluster can open it, so
 * this resource also does what the daily check does for the other backups.
 */
import { randomUUID } from "node:crypto";
import { tmpdir } from "node:os";
import { ProviderError, errorText } from "../../../base/errors";
import { withPrivateDirectory } from "../../../base/privateDirectory";
import { findProjectFile } from "../../../base/project";
import { UNKNOWN_VALUE } from "../../../base/wire";
import { resticSnapshotList } from "../../rules/receipts";
import type { StoredSnapshot } from "../../rules/receipts";
import { RESTIC_EXIT, Restic } from "../../clients/restic";
import { copyCheckouts, isTrackedByGit } from "../../clients/workingFiles";
import { ownCommand } from "../../../contract/commands";
import { declaration } from "../../contract/resources/siteBackup";
import type { Inputs, State } from "../../contract/resources/siteBackup";
import { UNREADABLE_FILES } from "../../contract/siteBackup";
import type { Context, ResourceDefinition } from "../../../provider/lifecycle/resource";
import { toBucketAccess, tryInBucket } from "./bucket";
import {
  SITE_STEP_LIMIT,
  deriveStateKey,
  ensureSiteKeys,
  findOwnerPassphrase,
  noPassphraseError,
  openSiteRepository,
  removeSiteKeys,
} from "./siteKeys";
import type { SiteOpener } from "./siteKeys";

const SUBJECT = "The backup of the Git repository";
const LOOK_LIMIT = { timeoutMs: 30_000 };
const UPLOAD_LIMIT = { timeoutMs: 1_200_000 };
/** A usual repository is smaller. Of a larger one, each backup reads another random part. */
const READ_BACK = "--read-data-subset=64M";
/** `unread`: it was saved, but the last look has failed. That is a warning, and no drift. */
const NEEDS_NO_BACKUP = ["saved", "unread"];

/** As `tryInBucket`, with a choice of the password. */
function tryInSiteRepository<T>(
  context: Context,
  wanted: Inputs,
  consequence: string,
  work: (open: SiteOpener) => Promise<T>,
): Promise<T | undefined> {
  const { signal } = context;
  return tryInBucket(context, wanted, `${SUBJECT} ${consequence}`, (_restic, scratch) =>
    work((password) => new Restic(toBucketAccess({ ...wanted, password }), { scratch, signal })),
  );
}

/** The snapshot that `restic restore latest` takes. */
const findNewest = (snapshots: readonly StoredSnapshot[]): string | undefined =>
  [...snapshots].sort((a, b) => Date.parse(a.time) - Date.parse(b.time)).at(-1)?.id;

/** Looks for the backup with the passphrase, as the owner would after a fire. */
async function look(context: Context, wanted: Inputs, recorded: State): Promise<State> {
  const { status, stateKey, newest } = recorded;
  if (stateKey === undefined || !NEEDS_NO_BACKUP.includes(status)) return recorded;
  const seen = await tryInSiteRepository(context, wanted, "is not checked", async (open) => {
    const restic = open(findOwnerPassphrase(wanted) ?? stateKey);
    const listed = await restic.run(["snapshots", "--json", "--no-lock"], LOOK_LIMIT);
    if (listed.code === RESTIC_EXIT.noRepository) return "missing";
    if (listed.code === RESTIC_EXIT.wrongPassword) return "passphrase refused";
    if (listed.code !== 0) throw restic.failure(listed);
    const found = findNewest(resticSnapshotList.parse(JSON.parse(listed.stdout)));
    if (found === undefined) return "missing";
    return found === newest ? "saved" : "replaced";
  });
  return { ...recorded, status: seen ?? "unread" };
}

/**
 * Opens the repository, or creates it. Earlier releases have made it with the members' password,
 * which is tried only until it has our keys: a member could put its own repository in that place.
 */
async function openOrCreate(open: SiteOpener, wanted: Inputs, stateKey: string | undefined) {
  const passphrase = findOwnerPassphrase(wanted);
  const passwords = stateKey === undefined ? [passphrase, wanted.password] : [stateKey, passphrase];
  const opened = await openSiteRepository(
    open,
    passwords.filter((one) => one !== undefined),
  );
  if (opened !== undefined) {
    // It removes only the locks of processes that have died.
    await opened.require(["unlock"], SITE_STEP_LIMIT);
    return opened;
  }
  if (passphrase === undefined) throw noPassphraseError(wanted);
  const created = open(passphrase);
  await created.require(["init"], SITE_STEP_LIMIT);
  return created;
}

/** A snapshot without the project would hide the last one that brings the site back. */
async function requireTrackedProject({ directories: [project = ""] }: Inputs): Promise<void> {
  const file = findProjectFile(project);
  if (file !== undefined && (await isTrackedByGit(file))) return;
  throw new ProviderError(
    "input",
    `it takes only what Git tracks, and Git does not track the project in ${project}`,
    `Run there: git init && git add --all\n  Then run: ${ownCommand("up")}`,
  );
}

/** Makes a snapshot, reads it back, and prunes. Returns the ID of the newest snapshot. */
async function saveSnapshot(restic: Restic, wanted: Inputs, tag: string) {
  await requireTrackedProject(wanted);
  await withPrivateDirectory(async (cwd) => {
    await copyCheckouts(wanted, cwd);
    await restic.require(["backup", "--quiet", `--tag=${tag}`, "."], { ...UPLOAD_LIMIT, cwd });
  }, tmpdir());
  const checked = await restic.run(["check", "--no-lock", "--quiet", READ_BACK], SITE_STEP_LIMIT);
  if (checked.code !== 0) {
    const remedy = "If that stays, delete this repository in the bucket. up then makes a new one.";
    throw new ProviderError("operation", restic.failure(checked).what, remedy);
  }
  const kept = Object.entries(wanted.retention ?? {}).map(([kind, n]) => `--keep-${kind}=${n}`);
  // The snapshots of earlier releases have no tag. Another tag may be that of the real site, if
  // this is a rehearsal of its recovery.
  const own = [`--tag=${tag}`, "--tag=", "--group-by="];
  if (kept.length > 0)
    await restic.require(["forget", ...own, "--prune", ...kept], SITE_STEP_LIMIT);
  return findNewest(await restic.listSnapshots());
}

/** A key that cannot be removed does not hold up the snapshot. */
async function save(context: Context, wanted: Inputs, recorded: State | undefined): Promise<State> {
  const passphrase = findOwnerPassphrase(wanted);
  const tag = recorded?.tag ?? randomUUID();
  let stateKey = recorded?.stateKey;
  const unfinished = "is unfinished. The next up tries again";
  const saved = await tryInSiteRepository(context, wanted, unfinished, async (open) => {
    const opened = await openOrCreate(open, wanted, stateKey);
    if (passphrase === undefined) {
      // The keys stay, because one of them may be all that the owner has kept.
      const cause = errorText(noPassphraseError(wanted));
      context.log.warning(context.urn, `${SUBJECT} keeps its earlier keys: ${cause}`);
      return { status: "no passphrase", newest: await saveSnapshot(opened, wanted, tag) };
    }
    const others = await ensureSiteKeys(opened, open, passphrase);
    stateKey = deriveStateKey(passphrase);
    const restic = open(passphrase);
    const stillOpen = "still opens with the members' password, or an earlier passphrase";
    const status = await tryInSiteRepository(context, wanted, stillOpen, async () => {
      await removeSiteKeys(restic, others);
      return "saved";
    });
    return { status: status ?? "other keys", newest: await saveSnapshot(restic, wanted, tag) };
  });
  return { status: "pending", ...saved, stateKey, tag };
}

export const siteBackupResource: ResourceDefinition<Inputs, State> = {
  ...declaration,
  timeoutSeconds: 2400,
  immutable: {},
  mirrored: [],
  incidental: ["directories", "settingsFile", "siteFile"],
  id: () => "repository",
  drift: ({ files }, { status }) =>
    NEEDS_NO_BACKUP.includes(status) && files !== UNREADABLE_FILES ? [] : ["status"],
  predict: () => ({
    status: UNKNOWN_VALUE,
    stateKey: UNKNOWN_VALUE,
    tag: UNKNOWN_VALUE,
    newest: UNKNOWN_VALUE,
  }),
  // An update opens the repository anyway.
  observe: (context, wanted, recorded, before) =>
    recorded && before === undefined ? look(context, wanted, recorded) : Promise.resolve(recorded),
  converge: (context, wanted, _observed, recorded) => save(context, wanted, recorded),
  remove: () => Promise.resolve(),
};
