/** The rule of retention, as the controllers, the provider and the plan of Flux apply it. */
import { spawnSync } from "node:child_process";
import { assembleScript } from "../../src/clients/ssh/script";
import { RESTORING_PVC } from "../../src/backups/contract/pvcBackups";
import { FORMER_RECLAIM_LABEL, isToRetain } from "../../src/pvcs/contract/retention";

interface Case {
  label?: string;
  restoring?: string;
  className?: string;
  /** As API_VERSION/KIND. */
  owners?: string[];
}

test.each<[string, Case, boolean]>([
  ["an app", {}, true],
  ["a StatefulSet", { owners: ["apps/v1/StatefulSet"] }, true],
  ["an operator", { owners: ["postgresql.cnpg.io/v1/Cluster"] }, true],
  ["a CronJob", { owners: ["batch/v1/CronJob"] }, true],
  ["another program's Workflow", { owners: ["example.org/v1/Workflow"] }, true],
  ["a Job and an app", { owners: ["batch/v1/Job", "apps/v1/StatefulSet"] }, true],
  ["a class with a similar name", { className: "scratch" }, true],
  ["a pod", { owners: ["v1/Pod"] }, false],
  ["a Job", { owners: ["batch/v1/Job"] }, false],
  ["Argo", { owners: ["argoproj.io/v1alpha1/Workflow"] }, false],
  ["Tekton", { owners: ["tekton.dev/v1/PipelineRun", "tekton.dev/v1beta1/TaskRun"] }, false],
  ["the scratch class", { className: "pulumi-microvm-scratch" }, false],
  ["an owner who has set it back to Delete", { label: "Delete" }, false],
  ["a restore", { restoring: "shop/data" }, false],
])("the volume of %s: %j is retained: %s", (_, given, expected) => {
  const { label = "", restoring = "", className = "local", owners = [] } = given;
  const words = [`label=${label}`, `restoring=${restoring}`, `class=${className}`, ...owners];
  const script = `${assembleScript("k0s-retain-patch")}\nis_to_retain "$@"`;
  const inShell = spawnSync("sh", ["-c", script, "sh", ...words]).status === 0;
  const inProvider = isToRetain(label ? { [FORMER_RECLAIM_LABEL]: label } : {}, {
    className,
    annotations: restoring ? { [RESTORING_PVC]: restoring } : {},
    owners: owners.map((one) => ({
      apiVersion: one.replace(/\/\w+$/, ""),
      kind: one.replace(/.*\//, ""),
    })),
  });
  expect({ inShell, inProvider }).toEqual({ inShell: expected, inProvider: expected });
});
