/**
 * Puts the recording of a release onto the lab's hosts, without the provider. Only what belongs to
 * the lab is replaced: the store paths of its flake, and the machine IDs of its hosts. Client
 * certificates last a year, so they are renewed.
 */
import { mkdirSync } from "node:fs";
import { z } from "zod";
import { run } from "../../../dev/support/command";
import { inOperator } from "../../../dev/lab/machines/network";
import { machineFiles, writingScript } from "../../../dev/lab/release/machineFiles";
import { SETTINGS } from "../../../dev/lab/release/project";
import type { Project } from "../../../dev/lab/release/project";
import type { Recording } from "../../../dev/lab/release/recording";
import { BACKUP, KEY } from "../../../dev/lab/release/stored";
import { CLEAR_HOST } from "../../../dev/lab/stack/reset";
import { sshCommand, sshConfigFile } from "../../../dev/lab/machines/ssh";
import { stateOf } from "../../releases";
import { answers, on } from "../lab";

export const VMS = { hv1: ["kc1"], hv2: ["kw1", "plain"] };
/** The guests whose /var is recorded. */
const MEMBERS = ["kc1", "kw1"];
const STAGE = "/run/recorded";

type Replacement = [recorded: string, now: string];

/** Returns the renewed certificate of the provider. Its controller needs it after the restore. */
export async function replay(recording: Recording, project: Project): Promise<string> {
  mkdirSync(project.at("recorded"));
  project.write("recorded/site.json", recording.read("site.json"));
  const output: unknown = JSON.parse(await project.evaluate(project.at("recorded")));
  const identity = await renewal(recording, project, "state.json");
  const replacements = [
    identity,
    await renewal(recording, project, "files/kw1.json"),
    ...differences(recording.readJson("flake-output.json", z.unknown()), output),
    ...(await machineIds(recording)),
  ];
  const read = (name: string): string =>
    replacements.reduce(
      (text, [recorded, now]) => text.replaceAll(recorded, now),
      project.local(recording.read(name)),
    );
  await Promise.all([
    importStack(recording, project, read),
    ...Object.entries(VMS).map(async ([host, vms]) => {
      await installSystems(project, host, vms, flakeOutput.parse(output));
      await startVms(host, vms, read);
    }),
  ]);
  return identity[1];
}

/** Stops all VMs, and removes all that a stack has stored. */
export async function clearHosts(): Promise<void> {
  const clear = `${CLEAR_HOST}rm -rf ${STAGE}`;
  await Promise.all(Object.keys(VMS).map((host) => on(host, clear)));
  // Other sites have kw1 on hv1. The operator's bridge learns that only from a broadcast of ARP.
  await run(inOperator(["ip", "neighbour", "flush", "all"]));
}

/** The texts that differ at equal places of two JSON values. */
function differences(recorded: unknown, now: unknown): Replacement[] {
  if (typeof recorded === "string" && typeof now === "string") {
    return recorded === now ? [] : [[recorded, now]];
  }
  const map = z.record(z.string(), z.unknown()).catch({});
  const values = map.parse(now);
  return Object.entries(map.parse(recorded)).flatMap(([key, old]) => differences(old, values[key]));
}

function machineIds(recording: Recording): Promise<Replacement[]> {
  const hosts = stateOf(recording).filter(({ type }) => type === "microvm:index:Hypervisor");
  return Promise.all(
    hosts.map(async ({ outputs }): Promise<Replacement> => {
      const { host, machineId } = z
        .object({ host: z.string(), machineId: z.string() })
        .parse(outputs);
      return [machineId, await on(host, "cat /etc/machine-id")];
    }),
  );
}

/** The client certificate of a kubeconfig in this file, signed again by the CA in the backup. */
async function renewal(recording: Recording, project: Project, file: string): Promise<Replacement> {
  const data = (name: string): string =>
    new RegExp(`client-${name}-data: ([\\w+/=]+)`).exec(recording.read(file))?.[1] ?? "";
  const recorded = data("certificate");
  // A state with a token has no certificate.
  if (recorded === "") return ["", ""];
  project.write("client.key", Buffer.from(data("key"), "base64"));
  project.write("client.crt", Buffer.from(recorded, "base64"));
  const script = `age --decrypt --identity "$1" "$2" | tar -xz pki/ca.crt pki/ca.key &&
    openssl x509 -x509toreq -in client.crt -signkey client.key |
    openssl x509 -req -CA pki/ca.crt -CAkey pki/ca.key -days 365`;
  const backup = [recording.at(KEY), recording.at(BACKUP)];
  const renewed = await project.run(["sh", "-c", script, "sh", ...backup]);
  return [recorded, Buffer.from(renewed).toString("base64")];
}

type Read = (name: string) => string;

async function importStack(recording: Recording, project: Project, read: Read): Promise<void> {
  await run(["git", "clone", "--quiet", recording.at("gitops.bundle"), project.at("gitops")]);
  project.write("site.yaml", read("site.yaml"));
  project.write(SETTINGS, read("settings.yaml"));
  project.write("state.json", read("state.json"));
  await project.pulumi("stack", "init");
  await project.pulumi("stack", "import", "--file=state.json");
}

const derivation = z.object({ drvPath: z.string(), outputs: z.object({ out: z.string() }) });
const flakeOutput = z.object({
  machines: z.record(z.string(), derivation.extend({ closureInfo: derivation })),
  hypervisors: z.object({ hv1: derivation }),
});

/** Builds the closures on the host. hv1 also runs its own system from the flake. */
async function installSystems(
  project: Project,
  host: string,
  vms: readonly string[],
  { machines, hypervisors: { hv1 } }: z.infer<typeof flakeOutput>,
): Promise<void> {
  const ofVms = Object.entries(machines)
    .filter(([name]) => vms.includes(name))
    .flatMap(([, runner]) => [runner, runner.closureInfo]);
  const paths = [...ofVms, hv1].map(({ drvPath }) => drvPath);
  const ssh = ["env", `NIX_SSHOPTS=-F ${sshConfigFile}`];
  await project.run([...ssh, "nix", "copy", "--derivation", "--to", `ssh://${host}`, ...paths]);
  await on(host, `nix-store --realise ${paths.join(" ")}`);
  if (host !== "hv1") return;
  const profile = "/nix/var/nix/profiles/system";
  await on(host, `nix-env --profile ${profile} --set ${hv1.outputs.out}`);
  await on(host, `${profile}/bin/switch-to-configuration switch`);
}

/** Writes the files of the host and of its guests, and starts the VMs as a boot does. */
async function startVms(host: string, vms: readonly string[], read: Read): Promise<void> {
  const filesOf = (name: string) => machineFiles.parse(JSON.parse(read(`files/${name}.json`)));
  const members = vms.filter((name) => MEMBERS.includes(name));
  const volumes = new Map(
    members.map((name) => [`/var/lib/microvms/${name}/var.img`, `${STAGE}/${name}/var`]),
  );
  const input = [
    ...members.map((name) => writingScript(filesOf(name), `${STAGE}/${name}`)),
    writingScript(filesOf(host), "", (image) => volumes.get(image)),
    "systemctl restart pulumi-microvm-autostart\n",
  ].join("");
  await run(sshCommand(host, "sh", "-s"), { input });
  await Promise.all(vms.map(answers));
}
