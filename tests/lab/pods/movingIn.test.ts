/**
 * Follows docs/apps.md and docs/backups.md with their own commands: files move
 * into a PVC, to a REST server, back into a new volume, and out of the cluster. hv1 plays both the
 * old machine and the server. The tests build on each other.
 */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { sshConfigFile } from "../../../dev/lab/machines/ssh";
import { checkout } from "../../../dev/lab/paths";
import { blocks, read, section } from "../../documents";
import { expectScreen } from "../../screens";
import { kubectl } from "../cluster";
import {
  MAIN,
  STACK,
  STACK_NAME,
  failing,
  lab,
  ok,
  on,
  outputOf,
  program,
  pulumi,
  resultOf,
  until,
} from "../lab";
import type { Ended } from "../lab";
import { reinstallHosts } from "../losses";
import { PING_URL, PodSite, countPings, manifests } from "./podSite";
import { REST_HOST, installRestServer, onRestHost, switchRestServer } from "./restServer";

const FILES = "docs/apps.md";
const SERVER = "docs/backups.md";
const WORKER_MIB = 192;
const FILM_MIB = 320;
const LARGER_WORKER = {
  "vms.kw2.memory": `${WORKER_MIB}MiB`,
  "vms.kw2.volumes": { var: { size: "1GiB", mountPoint: "/var" } },
};
/** With characters that have a meaning in a URL, a shell, YAML or Flux. */
const PASSWORD = "a@b:c/d #${e}%";
const REPOSITORY = `home/pulumi-microvm.${STACK_NAME}`;
const SAME = "The files are the same.\n";
const DIFFERENT = "NOT VERIFIED\n";

const site = new PodSite();
site.use();
afterAll(() => reinstallHosts("hv1"));

/** The blocks of a section, with the lab's values in place of the examples. */
const recipe = (page: string, title: string, language = "sh"): string[] =>
  blocks(section(page, title), language).map((block) =>
    block
      .replaceAll("192.0.2.5", REST_HOST)
      .replace("192.0.2.6", "hv1")
      .replace("'PASSWORD'", `'${PASSWORD}'`)
      .replace("'URL'", `'${PING_URL}'`)
      .replace("home/PROJECT.STACK", REPOSITORY)
      .replaceAll("~/", `${site.gitOps.directory}/`),
  );

const [VARIABLES = ""] = recipe(FILES, "Before you begin");
const [COPY_IN = "", EMPTY = ""] = recipe(FILES, "Copy the files in");
const [VERIFY = ""] = recipe(FILES, "Verify the files");
const [START = "", BACK_UP = ""] = recipe(FILES, "Start the app");
const [COPY_OUT = ""] = recipe(FILES, "Get the files out");
const MODULE = read("examples/recipes/backup-server.nix").replaceAll("192.0.2.5", REST_HOST);
const HTTPS = read("examples/recipes/backup-server-https.nix");
const [ADD_USER = "", SET_UP = ""] = recipe(SERVER, "A server on NixOS");
const [APPEND_ONLY = ""] = recipe(SERVER, "Protect the backups from deletion", "nix");
const PRUNE = recipe(SERVER, "Protect the backups from deletion").at(-1) ?? "";

/** The user's terminal. It answers each question with yes, and ends at a failed command. */
function inTerminal(script: string): Promise<Ended> {
  const prelude = `
    cd ${site.gitOps.directory}
    ssh() { command ssh -F ${sshConfigFile} "$@"; }
    git() { command git -C gitops -c user.name=lab -c user.email=lab@example.org "$@"; }
    npx() (
      cd ${checkout}
      [ "$2" = pvc ] || set -- "$@" --yes
      ${process.execPath} ${MAIN} ${STACK} "\${@:2}"
    )`;
  return lab(["exec", "bash", "-ec", [prelude, VARIABLES, script].join("\n")]);
}

const run = (script: string): Promise<string> => ok(inTerminal(script));

const inPod = (app: string, script: string): Promise<string> =>
  kubectl("kc1", `-n photos exec deployment/${app} -- sh -ec 'cd /data; ${script}'`);

const inOldDirectory = (script: string): Promise<string> =>
  on("hv1", `set -e\n${VARIABLES}mkdir -p $DIR\ncd $DIR\n${script}`);

async function stopAppAndStartHelper(): Promise<void> {
  const title = "Stop the app, and start a helper";
  site.addApp("mover", read("examples/recipes/mover.yaml"));
  // The recipe makes the commit.
  site.gitOps.git("reset", "HEAD^");
  await run(recipe(FILES, title)[0]);
  expect(await kubectl("kc1", "-n photos get pods -l app=photos -o name")).toBe("");
}

const OLD_FILES = `
  mkdir -p "summer 1/empty" shared
  head -c ${FILM_MIB}M /dev/urandom >film
  echo private >.key
  echo lake >"summer 1/Süd $(printf '%0150d' 0)"
  echo odd >$'-two\\nlines'
  echo true >tool
  truncate -s 8M sparse
  ln .key shared/hard
  ln -s ../film shared/relative
  ln -s /no/such/file absolute
  mkfifo pipe
  python3 -c 'import socket; socket.socket(socket.AF_UNIX).bind("socket")'
  chown -hR 1000:1000 .
  chown 33:44 shared tool
  chmod 750 .; chmod 600 .key; chmod 2775 shared; chmod 4755 tool
  find . -exec touch -h -d 2020-02-03 {} +`;

/** Independent of the page's checksum. It also has the times, and the numbers of hard links. */
const STAT = `stat -c "%n %u:%g %a %Y" shared tool absolute; stat -c "%u %a %h" .key;
  stat -c "%u:%g %a" .`;

/** The memory of all processes of the worker and its pods, without files that they have mapped. */
async function workerMemoryMiB(): Promise<number> {
  const lines = await on("kw2", "grep -hsE '^Rss(Anon|Shmem)' /proc/[0-9]*/status || true");
  return (lines.match(/\d+/g) ?? []).reduce((sum, kiB) => sum + Number(kiB), 0) / 1024;
}

/**
 * The lab does not enforce the memory of a guest, so a copy that succeeds proves nothing about it.
 * Instead, this samples what the worker's processes use. It does not see the kernel's page cache.
 */
async function expectStreamed(script: string): Promise<string> {
  const before = await workerMemoryMiB();
  expect(before).toBeGreaterThan(10);
  const samples: number[] = [];
  const copy = { isRunning: true };
  const ended = inTerminal(script).finally(() => (copy.isRunning = false));
  while (copy.isRunning) samples.push(await workerMemoryMiB());
  const text = await ok(ended);
  expect(Math.max(...samples) - before).toBeLessThan(WORKER_MIB);
  return text;
}

describe("files move into a PVC", () => {
  test("the helper gives a new PVC its volume, on the disk of the chosen worker", async () => {
    await site.set(LARGER_WORKER);
    await ok(program("up", "--yes"));
    await ok(program("kubeconfig", join(site.gitOps.directory, "kubeconfig")));
    await inOldDirectory(OLD_FILES);
    writeFileSync(join(site.gitOps.directory, "checksum.sh"), blocks(read(FILES), "bash")[0]);
    site.addApp("photos", manifests("photos"));
    await stopAppAndStartHelper();
    const space = await run(recipe(FILES, "Check the free space")[0]);
    expect(space).toContain(`${FILM_MIB + 1}M`);
    expect(space).toContain(await on("kw2", "findmnt --types ext4 -no SOURCE /var"));
  });

  test("a stream that ends between two files gives no error, but is not verified", async () => {
    await run(COPY_IN.replace("|\n", "| head -c 512 |\n"));
    expect(await run(VERIFY)).toBe(DIFFERENT);
  });

  test("after an interrupted copy, another one is refused until the PVC is empty", async () => {
    const cut = COPY_IN.replace("|\n", "| head -c 20M |\n");
    expect(await failing(inTerminal(cut))).toContain("Unexpected EOF");
    await inPod("mover", "echo mine >film");
    expect(await failing(inTerminal(COPY_IN))).toContain("The PVC is not empty.");
    expect(await inPod("mover", "cat film")).toBe("mine");
    await run(EMPTY);
    expect(await inPod("mover", "ls -A")).toBe("");
  });

  test("more data than the worker has memory arrives, with owners, modes and links", async () => {
    // As on a new volume of Ceph.
    await inPod("mover", "mkdir lost+found");
    await expectStreamed(COPY_IN);
    expectScreen("docs/apps.md", "verified", await expectStreamed(VERIFY));
    expect(await inPod("mover", STAT)).toBe(await inOldDirectory(STAT));
    expect(await inPod("mover", "stat -c %b sparse")).toBe("0");
  });

  test("the samples of the memory would show a pod that buffers the data", async () => {
    // sort holds its input until that ends, and then waits for its reader.
    const buffer = "sort -S 1G /data/film | { head -c 1 >/dev/null; sleep 10; }";
    const script = `kubectl -n photos exec deployment/mover -- sh -c '${buffer}'`;
    await expect(expectStreamed(script)).rejects.toThrow("toBeLessThan");
  });

  test.each([
    ["content", "echo Private >.key", "echo private >.key"],
    ["owner", "chown 1001 film", "chown 1000 film"],
    ["mode", "chmod 640 .key", "chmod 600 .key"],
  ])("the verification finds another %s", async (_, change, undo) => {
    await inPod("mover", change);
    const verdict = await run(VERIFY);
    await inPod("mover", undo);
    expect(verdict).toBe(DIFFERENT);
  });

  test("the app starts, and reads its private file", async () => {
    site.edit("apps/photos.yaml", "replicas: 0", "replicas: 1");
    await run(START);
    expect(await inPod("photos", "id -u; cat .key")).toBe("1000\nprivate");
    expect(await kubectl("kc1", "-n photos get deployments -o name")).not.toContain("mover");
  });
});

describe("backups go to a REST server", () => {
  let backupPassword = "";
  const snapshotList = z.array(z.object({ short_id: z.string(), hostname: z.string() }));

  const restic = (repository: string, words: string): Promise<string> =>
    onRestHost(`export RESTIC_PASSWORD=${backupPassword}
      export RESTIC_REST_USERNAME=home RESTIC_REST_PASSWORD='${PASSWORD}'
      echo data | restic --no-cache -r rest:${repository} ${words} 2>&1`);
  const OF_PVCS = `http://${REST_HOST}:8000/${REPOSITORY}`;
  const OF_CLUSTER = `${OF_PVCS}.cluster`;
  const snapshots = async (repository: string): Promise<z.infer<typeof snapshotList>> =>
    snapshotList.parse(JSON.parse(await restic(repository, "snapshots --json")));

  test("the server refuses an unknown user, and an address without the user", async () => {
    await site.serveMonitor();
    await installRestServer();
    await switchRestServer(MODULE);
    expect(await failing(inTerminal(SET_UP))).toContain("401");
    await ok(lab(["ssh", "hv1", `set -e\n${ADD_USER}`], `${PASSWORD}\n${PASSWORD}\n`));
    const refused = await failing(inTerminal(SET_UP.replace("8000/home", "8000")));
    expect(refused).toContain("401 Unauthorized");
  });

  test("backup setup saves the PVC and the cluster, and the daily check is good", async () => {
    const text = await run(SET_UP);
    expect(text).toContain("photos/photos is backed up");
    expect(text).toContain("Your URL was called");
    expect(await countPings()).toBe(1);
    backupPassword = (await resultOf("pvc", "password")).trim();
    expect(await restic(OF_CLUSTER, "ls latest")).toContain(".tar.gz.age");
    expect(await restic(OF_PVCS, "snapshots")).toContain("/receipt:photos");
    expect(await run(BACK_UP)).toContain("photos/photos is backed up");
  });

  test("an append-only server takes backups, and deletes none", async () => {
    await site.set({ ...LARGER_WORKER, "cluster.backup.appendOnly": true });
    // Earlier than on the page, so that the backups and the check of this setup meet it.
    await switchRestServer(MODULE, APPEND_ONLY);
    expect(await run("npx pulumi-microvm backup setup")).toContain("photos/photos is backed up");
    expect(await countPings()).toBe(2);
    const before = await snapshots(OF_CLUSTER);
    expect(before).toHaveLength(2);
    expect(await restic(OF_CLUSTER, "forget latest").catch(String)).toContain("403");
    expect(await snapshots(OF_CLUSTER)).toEqual(before);
  });

  test("pruning on the server removes only old backups, and the check stays good", async () => {
    const listAll = async () => [...(await snapshots(OF_CLUSTER)), ...(await snapshots(OF_PVCS))];
    const recent = await listAll();
    const longAgo = "'2020-02-03 04:05:06'";
    await restic(OF_CLUSTER, `backup --stdin --host ${recent[0].hostname} --time ${longAgo}`);
    await restic(OF_PVCS, `rewrite --path /data/photos --new-time ${longAgo} latest`);
    expect(await listAll()).toHaveLength(recent.length + 2);
    // This stack has no passphrase, so this secret opens the backup of the repository.
    const passphrase = (await outputOf(pulumi("config", "get", "backupPassphrase", STACK))).trim();
    await onRestHost(`sudo() {
        case "$*" in *.site*) echo '${passphrase}' ;; *) echo ${backupPassword} ;; esac |
          command sudo "$@"
      }\n${PRUNE}`);
    expect(await listAll()).toEqual(recent);
    expect(await resultOf("pvc", "check")).toContain("Your URL was called");
    expect(await countPings()).toBe(3);
  });

  test("pvc restore brings deleted files back", async () => {
    await inPod("photos", "rm film .key");
    const [id = ""] = /\b[\da-f]{8}\b/.exec(await resultOf("pvc", "list", "photos/photos")) ?? [];
    await ok(program("pvc", "restore", "photos/photos", "--snapshot", id, "--yes"));
    expect(await until("the app", 120, () => inPod("photos", "cat .key"))).toBe("private");
  });

  test("with the flags for HTTPS, restic reads the same backups", async () => {
    const before = await restic(OF_PVCS, "cat config");
    const acme = "/var/lib/acme/backup.example.org";
    await onRestHost(`mkdir -p ${acme}; cd ${acme}
      openssl req -x509 -newkey ed25519 -nodes -subj /CN=lab -keyout key.pem -out fullchain.pem \\
        -addext subjectAltName=IP:${REST_HOST}
      chgrp restic *; chmod 640 *`);
    await switchRestServer(MODULE, HTTPS);
    const words = `--cacert ${acme}/fullchain.pem cat config`;
    const after = await restic(OF_PVCS.replace("http", "https"), words).catch(String);
    await switchRestServer(MODULE);
    expect(after).toBe(before);
  });
});

describe("files move out of a PVC", () => {
  test("the app stops, and the restored files are those of the old machine", async () => {
    site.edit("apps/photos.yaml", "replicas: 1", "replicas: 0");
    await stopAppAndStartHelper();
    expect(await run(VERIFY)).toBe(SAME);
  });

  test("they arrive in a new directory, and never in an existing one", async () => {
    expect(await expectStreamed(COPY_OUT + VERIFY)).toBe(SAME);
    expect(await on("hv1", `cd /srv/photos; ${STAT}`)).toBe(await inOldDirectory(STAT));
    await on("hv1", "echo newer >/srv/photos/.key");
    expect(await failing(inTerminal(COPY_OUT))).toContain("File exists");
    expect(await on("hv1", "cat /srv/photos/.key")).toBe("newer");
  });

  test("fsGroup changes the groups and modes, as the page warns", async () => {
    await kubectl("kc1", "-n photos delete deployment mover --cascade=foreground");
    site.edit("apps/photos.yaml", "replicas: 0", "replicas: 1");
    site.edit("apps/photos.yaml", "runAsGroup: 1000", "fsGroup: 2000");
    await run(START);
    expect(await inPod("photos", 'stat -c "%u:%g %a" .key')).toBe("1000:2000 660");
  });
});
