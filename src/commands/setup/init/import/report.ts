/** What init prints about an import. Pure. */
import { posix } from "node:path";
import { shellWord } from "../../../../base/shell";
import { DOCS } from "../../../../contract/manual";
import { labelCommand } from "../../../../contract/resources/volume";
import { VMS_DIRECTORY } from "../../../../contract/names";
import type { SiteModel } from "../../../../site/model";
import type { NewHost } from "../hosts";
import { indentLines } from "../indent";
import { hostSummaryLine } from "../report";
import { toSshDestination } from "../ssh";
import { controllerVms } from "./cluster";
import { importedNetworkKeys } from "./networks";
import type { Imported } from "./vm";

const inSite = (model: SiteModel, { name }: Imported) => model.vms.find((vm) => vm.name === name);

export function importTable(hosts: readonly NewHost[], vms: readonly Imported[], model: SiteModel) {
  const lineOf = (vm: Imported): string => {
    const { ip, vcpu, memory } = vm.keys;
    const sizes = vm.volumes.map(({ name, keys }) => `, ${name} ${keys.size}`).join("");
    const role = inSite(model, vm)?.role ?? "vm";
    return `  ${vm.name}  ${ip}  ${role.padEnd(10)}  ${vcpu} vCPU, ${memory} memory${sizes}`;
  };
  return hosts
    .flatMap((host) => [hostSummaryLine(host), ...vms.filter((vm) => vm.host === host).map(lineOf)])
    .join("\n");
}

/** What the user must know about the import. `noCluster`: why the site has no cluster. */
export function importNotes(
  hosts: readonly NewHost[],
  vms: readonly Imported[],
  model: SiteModel,
  noCluster?: string,
) {
  const networks = importedNetworkKeys(hosts, vms);
  const roles = vms.flatMap(({ name, listed, guest }) =>
    listed.role === undefined ? [] : [`${name}: ${guest.k0s?.role ?? listed.role}`],
  );
  const notes = vms.flatMap((vm) => {
    const { name, guest, listed } = vm;
    const lacking = [...vm.lacking, ...(networks.lacking.get(name) ?? [])];
    const isMember = inSite(model, vm)?.role !== undefined;
    return [
      !guest.isRunning &&
        (isMember
          ? `${name} is stopped, but a member must run to be imported.`
          : `${name} is stopped, and stays so: it has running: false.`),
      noCluster === undefined &&
        listed.role !== undefined &&
        !isMember &&
        `${name} has no role: its groups make it a ${listed.role}, but its system has no k0s.`,
      listed.role === undefined &&
        guest.k0s !== undefined &&
        `${name} has k0s, but is in no group of controllers or workers. If it is a member, set ` +
          `role: ${guest.k0s.role}.`,
      lacking.length > 0 &&
        `The site has no keys for these parts of ${name}: ${lacking.join(", ")}. Add them to ` +
          "modules/ before you remove import: true.",
    ];
  });
  return [
    ...networks.notes,
    ...notes,
    noCluster !== undefined &&
      roles.length > 0 &&
      `The site has no cluster, because ${noCluster}. ${DOCS}/import.md says how to add it. The ` +
        `roles are ${roles.join(", ")}.`,
  ].filter((note) => note !== false);
}

function on({ hop }: NewHost, command: string): string {
  const asRoot = hop.user === "root" ? command : `sudo sh -c ${shellWord(command)}`;
  return `ssh ${shellWord(toSshDestination(hop.destination))} ${shellWord(asRoot)}`;
}

/** The provider looks for the host key of a VM in etc/. The link keeps the old system working. */
function moveEtc(vm: Imported): string[] {
  const { name, host, guest } = vm;
  const source = guest.shares.find(({ tag }) => tag === "etc")?.source;
  if (source === undefined || guest.isEtcInPlace) return [];
  const from = shellWord(source);
  const to = posix.join(VMS_DIRECTORY, name, "etc");
  const move = `mv -T ${from} ${to} && ln -s ${to} ${from}`;
  const unit = `microvm@${name}`;
  if (!mustStop(vm)) return [on(host, move)];
  const daemons = `microvm-virtiofsd@${name}`;
  return [on(host, `systemctl stop ${unit} ${daemons} && ${move} && systemctl start ${unit}`)];
}

/** Between file systems, mv deletes the directory that virtiofsd has open. */
const mustStop = ({ guest }: Imported): boolean => guest.isRunning && guest.isEtcElsewhere;

const step = (text: string, commands: readonly string[]): string[] =>
  commands.length === 0 ? [] : [`${text}\n${indentLines(commands)}`];

/** What the user must do before the first preview. `caFailure`: why the CA is unknown. */
export function stepsBeforeImport(vms: readonly Imported[], model: SiteModel, caFailure?: string) {
  const systemctl = (verb: string, chosen: readonly Imported[]): string[] =>
    chosen.map(({ name, host }) => on(host, `systemctl ${verb} microvm@${name}`));
  const stopped = vms.filter((vm) => !vm.guest.isRunning && inSite(model, vm)?.role !== undefined);
  const asked = model.cluster === undefined || caFailure === undefined ? [] : controllerVms(vms);
  return [
    ...step(
      "Move each share of /etc to where Pulumi looks for the VM's host key. The VM keeps running:",
      vms.filter((vm) => !mustStop(vm)).flatMap(moveEtc),
    ),
    ...step(
      "These shares of /etc must move to another file system, so their VMs restart. Move one at " +
        "a time, and drain its node first:",
      vms.filter(mustStop).flatMap(moveEtc),
    ),
    ...step("Start the members that are stopped:", systemctl("start", stopped)),
    ...step(
      "These VMs do not run their installed runners, so the preview refuses them. Restart one at " +
        "a time, and drain its node first:",
      systemctl(
        "restart",
        vms.filter(({ guest }) => guest.isOutdated),
      ),
    ),
    ...step(
      `The CA of the cluster was not read: ${caFailure ?? ""}\n` +
        "Set cluster.caFingerprint in the site to the output of:",
      asked
        .slice(0, 1)
        .map(
          ({ keys }) =>
            `ssh root@${keys.ip} cat /var/lib/k0s/pki/ca.crt | ` +
            "openssl x509 -noout -fingerprint -sha256",
        ),
    ),
  ];
}

/** What the user must do before the VMs get the systems of the site. */
export function stepsAfterImport(vms: readonly Imported[], model: SiteModel): string[] {
  const labels = vms.flatMap((vm) =>
    vm.volumes
      .filter(({ needsLabel }) => needsLabel)
      .flatMap(({ name, device }) => {
        const volume = inSite(model, vm)?.volumes.find((one) => one.name === name);
        if (volume === undefined) return [];
        return [`ssh root@${vm.keys.ip} ${labelCommand(volume.fsType, device, volume.label)}`];
      }),
  );
  return [
    "`up` takes over the VMs as they run. After it, stop using the playbooks for them.\n" +
      "Then copy your NixOS modules to modules/, and remove import: true from one VM at a time: " +
      `it restarts once, with the system of the site. See ${DOCS}/import.md.`,
    ...step("Before that, label these file systems. The new systems mount them by label:", labels),
  ];
}
