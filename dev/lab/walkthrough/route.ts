/** All steps of `npm run test:nixos` after the evaluation, in their order. */
import { BACKUP_STEPS } from "./backups";
import type { BackupStage } from "./backups";
import * as host from "./hostSteps";
import type { NixosSite } from "./site";
import { ADD_ON_STEPS, EDIT_MEMORY, FORM_CLUSTER, SWITCH_LIVE } from "./steps";
import type { Step } from "./steps";
import * as vm from "./vmSteps";

export interface NixosStep {
  title: string;
  run: (site: NixosSite) => Promise<void>;
}

const onStage = ({ title, run }: Step<BackupStage>): NixosStep => ({
  title,
  run: ({ stage }) => run(stage),
});

const PLAIN_STEPS: readonly NixosStep[] = [
  { title: "NixOS is installed on hv1, with DHCP", run: ({ hypervisor }) => hypervisor.install() },
  { title: "init writes the repository", run: host.writeRepository },
  { title: "the host imports the module", run: host.importModule },
  { title: "with a wrong card, the timer brings the host back", run: host.tryWrongCard },
  { title: "the bridge takes over the address of the host", run: host.switchToBridge },
  { title: "up starts a VM under KVM", run: vm.startPlainVm },
  onStage(SWITCH_LIVE),
  { title: "a module that breaks the VM's sshd is rolled back", run: vm.breakGuestLogin },
  onStage(EDIT_MEMORY),
  { title: "a volume grows in the running VM", run: vm.growVolume },
  { title: "the VM returns after a reboot of the host", run: vm.rebootHost },
  { title: "up switches the host, and the VM keeps running", run: host.manageHost },
  { title: "a module that breaks the host's sshd is rolled back", run: host.breakHostLogin },
  { title: "up boots a new kernel on the host", run: host.bootNewKernel },
  { title: "after destroy, up finds the same data", run: vm.destroyAndReturn },
];

/** They pull images. */
const CLUSTER_STEPS: readonly NixosStep[] = [
  { title: "up adds a second VM", run: vm.addController },
  ...[FORM_CLUSTER, ...ADD_ON_STEPS].map(onStage),
];

export const routeOf = (hasCluster: boolean): NixosStep[] => [
  ...PLAIN_STEPS,
  ...(hasCluster ? CLUSTER_STEPS : []),
  { title: "destroy --erase leaves no data", run: vm.eraseAll },
  ...(hasCluster ? BACKUP_STEPS.map(onStage) : []),
];
