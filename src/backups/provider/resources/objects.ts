/** The objects of the backups in the cluster. None has a key or code. Pure. */
import type { ObjectToApply } from "../../../clients/kube/apply";
import {
  BACKUP_NAMESPACE,
  BACKUP_SETTINGS_NAME,
  BACKUP_USER,
  CHECK_RESULT_NAME,
  backupSettingsSchema,
} from "../../contract/backups";
import type { Inputs } from "../../contract/resources/backups";

const RBAC = "rbac.authorization.k8s.io";
const ADMISSION = "admissionregistration.k8s.io/v1";
const READ = ["get", "list"];

export const backupConfigMap = (name: string, data?: Record<string, string>): ObjectToApply => ({
  apiVersion: "v1",
  kind: "ConfigMap",
  metadata: { name, namespace: BACKUP_NAMESPACE },
  ...(data && { data }),
});

/** In the order of their creation: the policies before the rights, and the settings last. */
export function backupObjects(wanted: Inputs): ObjectToApply[] {
  return [
    { apiVersion: "v1", kind: "Namespace", metadata: { name: BACKUP_NAMESPACE } },
    ...HOLDER_POLICY,
    ...RECORD_POLICY,
    ...RIGHTS,
    // It has no data here, so the result of the daily check stays.
    backupConfigMap(CHECK_RESULT_NAME),
    backupConfigMap(BACKUP_SETTINGS_NAME, {
      settings: JSON.stringify(backupSettingsSchema.parse(wanted)),
    }),
  ];
}

const rule = (verbs: string[], resources: string[], more: object = {}) => ({
  apiGroups: [""],
  resources,
  verbs,
  ...more,
});

/** A role with its binding. Without a namespace, it is valid in the whole cluster. */
function grant(
  subject: { kind: string; name: string },
  namespace: string | undefined,
  rules: object[],
): ObjectToApply[] {
  const kind = namespace === undefined ? "ClusterRole" : "Role";
  const name = subject.kind === "User" ? BACKUP_USER : `${BACKUP_USER}:nodes`;
  const head = { apiVersion: `${RBAC}/v1`, metadata: { name, ...(namespace && { namespace }) } };
  const roleRef = { apiGroup: RBAC, kind, name };
  return [
    { ...head, kind, rules },
    { ...head, kind: `${kind}Binding`, roleRef, subjects: [{ apiGroup: RBAC, ...subject }] },
  ];
}

const NODES = { kind: "Group", name: "system:nodes" };
const AGENT = { kind: "User", name: BACKUP_USER };

const RIGHTS = [
  ...grant(NODES, undefined, [rule(["impersonate"], ["users"], { resourceNames: [BACKUP_USER] })]),
  ...grant(AGENT, BACKUP_NAMESPACE, [
    rule(READ, ["configmaps"]),
    rule(["patch"], ["configmaps"], { resourceNames: [CHECK_RESULT_NAME] }),
  ]),
  ...grant(AGENT, "kube-node-lease", [
    rule(READ, ["leases"], { apiGroups: ["coordination.k8s.io"] }),
  ]),
  ...grant(AGENT, undefined, [
    rule(READ, ["persistentvolumeclaims", "persistentvolumes", "pods", "nodes"]),
    rule(READ, ["validatingadmissionpolicybindings"], {
      apiGroups: ["admissionregistration.k8s.io"],
    }),
    rule(READ, ["etcdmembers"], { apiGroups: ["etcd.k0sproject.io"] }),
    rule(["get"], ["namespaces"], { resourceNames: ["kube-system"] }),
    rule(["create", "delete"], ["pods"]),
  ]),
];

/**
 * What makes a pod a holder, in CEL. Its image does not exist, so nothing runs. A kubelet may read
 * each Secret that a pod of its node names, and may get a token of its ServiceAccount, so a holder
 * names none.
 */
const HOLDER_RULES = [
  "'pulumi-microvm/holder' in variables.pod.metadata.?labels.orValue({})",
  "size(variables.spec.containers) == 1 && !has(variables.spec.initContainers)",
  "variables.spec.containers[0].image == 'pulumi-microvm.invalid/holder'",
  "variables.spec.containers[0].imagePullPolicy == 'Never'",
  "!has(variables.spec.containers[0].env) && !has(variables.spec.containers[0].envFrom)",
  "variables.spec.?automountServiceAccountToken.orValue(true) == false",
  "variables.spec.?serviceAccountName.orValue('default') == 'default'",
  "variables.spec.?imagePullSecrets.orValue([]).all(one, !has(one.name))",
  "variables.spec.?volumes.orValue([]).all(one, has(one.persistentVolumeClaim))",
];

/** An admission policy with its binding. */
const policy = (name: string, spec: object): ObjectToApply[] => [
  {
    apiVersion: ADMISSION,
    kind: "ValidatingAdmissionPolicy",
    metadata: { name },
    spec: { failurePolicy: "Fail", ...spec },
  },
  {
    apiVersion: ADMISSION,
    kind: "ValidatingAdmissionPolicyBinding",
    metadata: { name },
    spec: { policyName: name, validationActions: ["Deny"] },
  },
];

/** RBAC cannot limit which pods a user creates and deletes. */
const HOLDER_POLICY = policy("pulumi-microvm-backup-holders", {
  matchConstraints: {
    resourceRules: [
      {
        apiGroups: [""],
        apiVersions: ["v1"],
        operations: ["CREATE", "DELETE"],
        resources: ["pods"],
      },
    ],
  },
  matchConditions: [{ name: "agent", expression: `request.userInfo.username == '${BACKUP_USER}'` }],
  variables: [
    { name: "pod", expression: "request.operation == 'DELETE' ? oldObject : object" },
    { name: "spec", expression: "variables.pod.spec" },
  ],
  validations: HOLDER_RULES.map((expression) => ({
    expression,
    message: `the backups create and delete only holder pods, which require: ${expression}`,
  })),
});

/** Who may write our ConfigMaps, in CEL. The third could delete this policy anyway. */
const RECORD_WRITERS = [
  `request.userInfo.username == '${BACKUP_USER}'`,
  "has(namespaceObject.metadata.deletionTimestamp)",
  "authorizer.group('admissionregistration.k8s.io').resource('validatingadmissionpolicies')" +
    ".check('delete').allowed()",
];

/**
 * Commands trust the settings and the results in our ConfigMaps. RBAC cannot take one namespace
 * out of a right for all ConfigMaps, which many operators have.
 */
const RECORD_POLICY = policy("pulumi-microvm-backup-records", {
  matchConstraints: {
    namespaceSelector: { matchLabels: { "kubernetes.io/metadata.name": BACKUP_NAMESPACE } },
    resourceRules: [
      {
        apiGroups: [""],
        apiVersions: ["v1"],
        operations: ["CREATE", "UPDATE", "DELETE"],
        resources: ["configmaps"],
      },
    ],
  },
  // Kubernetes publishes this one in each namespace.
  matchConditions: [
    { name: "ours", expression: "request.?name.orValue('') != 'kube-root-ca.crt'" },
  ],
  validations: [
    {
      expression: RECORD_WRITERS.join(" || "),
      message: "only an administrator may change the records of the backups",
    },
  ],
});
