/** The keys of `cluster`. */
import { z } from "zod";
import { nextScheduledRun } from "../../base/cron";
import { isAgePublicKey } from "../../contract/age";
import { isIPv4 } from "../../contract/ip";
import { fluxVariableSchema } from "../gitops/schema";
import { splitDualStack, cidrsSchema, singleIpSchema } from "../network/scalars";
import { enumKey, defaulted, durationKey, flag, key, section } from "../parse/keys";
import { isDnsName, patternString, nameSchema, validatedString } from "../parse/scalars";
import { spelled } from "../parse/spelling";
import { cleanKey, validateSshKey } from "../parse/sshKeys";
import { normalizeBucketAddress, validateBucketAddress } from "../../backups/contract";
import { mirrorsSchema, normalizeMirrors } from "./mirrors";
import { MAX_SERVICE_IPS, expandIpRange, ipRangeSchema } from "./range";

/** k0s takes a name of digits and dots for an address. */
const apiName = spelled(
  validatedString({
    test: (value) => isIPv4(value) || (isDnsName(value) && !/^[0-9.]+$/.test(value)),
    what: "is neither an IPv4 address nor a DNS name",
    remedy: "write it without port: 192.0.2.20, k8s.example.org",
  }),
  {
    // As a kubeconfig, dig or `openssl x509 -text` prints it.
    clean: (value) =>
      value.toLowerCase().replace(/^(https:\/\/|dns:|ip address:)|(?<=[a-z])\.$|(:6443)?\/?$/g, ""),
    separator: /[,\n]/,
  },
);

function parseVirtualIp(value: string): { address: string; prefixLength?: number } | undefined {
  const [, address = "", prefix] = /^([^/]*)(?:\/([1-9]|[12][0-9]|3[0-2]))?$/.exec(value) ?? [];
  if (!isIPv4(address)) return undefined;
  return prefix === undefined ? { address } : { address, prefixLength: Number(prefix) };
}

const virtualIp = validatedString({
  test: (value) => parseVirtualIp(value) !== undefined,
  what: "is not an IPv4 address",
  remedy: "write four numbers, without port: 192.0.2.20",
});

const MINOR = /^1\.(0|[1-9][0-9]{0,2})$/;

/** `k0s version` prints v1.36.3+k0s.0. A plain 1.36.3 is refused: it would not pin the patch. */
const k0sMinor = spelled(
  validatedString((value) => {
    if (MINOR.test(value)) return undefined;
    const [, minor = "1.36"] = /^v?(1\.[1-9]\d{0,2})\./.exec(value) ?? [];
    const remedy = `write the minor version in quotes: "${minor}"; the flake pins the patch`;
    return { what: "is not a minor version of k0s", remedy };
  }),
  {
    clean: (value) => value.replace(/^v?(1\.\d+)(\.\d+[+-]k0s(\.\d+)?)?$/, "$1"),
    pattern: /^\s*v?1\.[0-9]+(\.[0-9]+[+-]k0s(\.[0-9]+)?)?\s*$/,
  },
).meta({ pattern: MINOR.source });

/** As openssl prints it, or without colons. kubeadm's `sha256:...` is the hash of another thing. */
const fingerprint = spelled(
  patternString(
    /^([0-9a-fA-F]{2}:?){31}[0-9a-fA-F]{2}$/,
    "is not a SHA-256 fingerprint",
    "write 32 bytes, as printed by `openssl x509 -noout -fingerprint -sha256 -in ca.crt`",
  ),
  {
    clean: (value) => value.replace(/^sha-?256 fingerprint=|\s/gi, ""),
    pattern: /^\s*([Ss][Hh][Aa][^=]*=)?[0-9a-fA-F:\s]{64,}$/,
  },
);

export const AGE_SSH_TYPES = ["ssh-ed25519", "ssh-rsa"];

function faultOfRecipient(value: string) {
  if (isAgePublicKey(value)) return undefined;
  if (/^ssh-(ed25519|rsa) AAAA\w/.test(value)) return validateSshKey(value, AGE_SSH_TYPES);
  if (/AGE-SECRET-KEY-|PRIVATE KEY/.test(value)) {
    const remedy = "remove it from the file, and write its public key: age-keygen -y KEYFILE";
    return { what: "is a private key", remedy };
  }
  const why = value.startsWith("age1") ? ": it is incomplete, mistyped, or of a plugin" : "";
  return {
    what: `is not a public key of age or SSH${why}`,
    remedy:
      "write the line that age-keygen prints (age1...), or a .pub file's: ssh-ed25519 AAAA...",
  };
}

/** A list of recipients may be written as in a recipients file of age. */
const recipient = spelled(validatedString(faultOfRecipient), {
  clean: (value) => cleanKey(value.replace(/^(# )?public key: /i, "")),
  // Without quotes, YAML reads the line of age-keygen as a map.
  structure: z.strictObject({ "Public key": z.string() }).transform((line) => line["Public key"]),
  separator: /\n/,
});

export const API = {
  virtualIp: key(
    virtualIp,
    "A free IPv4 address in the network of the controllers. k0s keeps it on a running " +
      "controller, with VRRP. It is in the API certificate. A prefix is optional: that of the " +
      "network (default), or /32. Default: none.",
  ).map(parseVirtualIp),
  virtualRouterId: key(
    z.int().min(1).max(255),
    "VRRP router id of virtualIp. No other VRRP router in the LAN may have it. Default: the " +
      "last number of virtualIp, or 255 if that is 0.",
  ),
  endpoint: key(
    apiName,
    "Address or DNS name at which clients reach the API, port 6443: a virtual IP, a load " +
      "balancer, or a controller. Without nodeLocalLoadBalancing, a load balancer must also " +
      "forward the ports 8132 and 9443. Default: the hypervisor that forwards the port 6443 " +
      "to a controller, or virtualIp, or the address of the only controller. Several " +
      "controllers require one of them.",
  ),
  sans: defaulted(
    z.array(apiName),
    [],
    "Additional names in the API certificate, besides the endpoint. Default: none.",
  ),
};

/** The defaults are those of k0s. */
export const NETWORKS = {
  pods: defaulted(
    cidrsSchema,
    "10.244.0.0/16",
    "Network of the pods; each node takes a /24 of it. For a dual-stack cluster, a list with an " +
      "IPv6 network too, /48 to /112, for up to 256 nodes. Default: 10.244.0.0/16.",
  ).map(splitDualStack),
  services: defaulted(
    cidrsSchema,
    "10.96.0.0/12",
    "Network of the services. For a dual-stack cluster, a list with an IPv6 network too, /64 " +
      "to /108. Default: 10.96.0.0/12.",
  ).map(splitDualStack),
};

export const DRAIN_SITE_KEYS = {
  timeout: durationKey("10m", "Time limit for draining one node."),
  localStorage: defaulted(
    z.enum(["refuse", "delete"]),
    "delete",
    "Pods with an emptyDir volume. Its content is lost with the pod. delete (default): the " +
      "drain evicts them, including pods of k0s itself; refuse: the drain fails and names them.",
  ),
  unmanagedPods: enumKey(
    ["refuse", "delete"],
    "Pods that no controller creates again. refuse (default): the drain fails and names them; " +
      "delete: they are evicted.",
  ),
};

export const BACKUP_SCHEDULES = ["none", "hourly", "daily", "weekly"] as const;

const count = z.int().min(1).max(1000);

export const KEPT_BACKUPS = 7;

export const BACKUP = {
  recipients: defaulted(
    z.array(recipient),
    [],
    "Public keys of age (age1...) or SSH. Each backup of the cluster is encrypted for all of " +
      "them, and each of their owners can restore it. Default: those of ssh.operatorKeys that " +
      "are Ed25519 or RSA, and the stack's ageKey.",
  ),
  keep: defaulted(count, KEPT_BACKUPS, "How many backups each hypervisor keeps. Default: 7."),
  schedule: enumKey(
    BACKUP_SCHEDULES,
    "How often a controller makes a scheduled backup of the cluster. Default: daily. With a " +
      "bucket, none means daily.",
  ),
};

const NAMESPACE = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;

const cronKey = (otherwise: string, text: string) =>
  defaulted(
    validatedString({
      test: (value) => nextScheduledRun(value, Date.now()) !== undefined,
      what: "is not a schedule",
      remedy: 'write five fields of cron in quotes: "0 2 * * *", "CRON_TZ=Europe/Paris 0 2 * * *"',
    }),
    otherwise,
    `${text} Five fields of cron, in UTC unless they follow CRON_TZ=ZONE. Default: "${otherwise}".`,
  );

const keptKey = (otherwise: number, text: string) =>
  defaulted(z.int().min(0).max(100_000), otherwise, `${text} Default: ${otherwise}.`);

export const RETENTION = {
  last: keptKey(30, "So many of the last backups stay."),
  hourly: keptKey(0, "For so many hours with a backup, the last one stays."),
  daily: keptKey(30, "For so many days with a backup, the last one stays."),
  weekly: keptKey(0, "For so many weeks with a backup, the last one stays."),
  monthly: keptKey(12, "For so many months with a backup, the last one stays."),
  yearly: keptKey(0, "For so many years with a backup, the last one stays."),
};

export const BUCKET_ADDRESS = {
  bucket: key(
    validatedString(validateBucketAddress),
    "Where the backups of all PVCs, of the cluster and of this repository go: " +
      "s3:https://HOST/BUCKET, or rest:https://HOST for a restic server. Its keys are secrets " +
      "of the stack, which backup setup writes. Default: none.",
  )
    .map(normalizeBucketAddress)
    .requiredByRule(),
};

/** The keys of `cluster.backup` that require its `bucket`. */
export const BUCKET = {
  region: key(z.string().min(1), "Region of an S3 bucket. Default: restic asks the server."),
  ca: key(
    patternString(
      /^\s*(-----BEGIN CERTIFICATE-----[\sA-Za-z0-9+/=]+-----END CERTIFICATE-----\s*)+$/,
      "is not a certificate in PEM",
      "write ca: | and below it the lines from BEGIN CERTIFICATE to END CERTIFICATE",
    ),
    "Certificate of the CA of the bucket's server, in PEM. Default: the public CAs.",
  ),
  pvcSchedule: cronKey("0 2 * * *", "When the PVCs are backed up."),
  checkSchedule: cronKey("17 5 * * *", "When the backups are checked and pruned."),
  checkDays: defaulted(
    z.int().min(1).max(256),
    28,
    "After so many checks, all data in the bucket has been read back once. Default: 28.",
  ),
  retention: section(RETENTION).describe("Which backups stay in the bucket.").optional(),
  appendOnly: flag(false, "true: the bucket refuses deletions, so nothing is pruned."),
  excludeNamespaces: defaulted(
    z.array(patternString(NAMESPACE, "is not the name of a namespace", "use a-z, 0-9 and '-'")),
    [],
    "Namespaces whose PVCs get no backups. Default: none.",
  ),
};

export const LOAD_BALANCER_KEYS = {
  range: key(
    ipRangeSchema,
    "Free IPv4 addresses in the LAN, VLAN or bridged network of all workers, outside of the " +
      `range of its DHCP server: 192.0.2.200-192.0.2.209. At most ${MAX_SERVICE_IPS}.`,
  )
    .map(expandIpRange)
    .required(),
  addresses: defaulted(
    z.record(fluxVariableSchema, singleIpSchema),
    {},
    "Fixed addresses of the range by name, such as INGRESS_IP. The tree gets them as settings. " +
      "Default: none.",
  ),
};

export const CLUSTER_KEYS = {
  name: key(nameSchema, "Name of the cluster, also in the kubeconfig. Cannot change.").required(),
  k0sVersion: key(
    k0sMinor,
    'Minor version of k0s: "1.36". The flake pins the patch version.',
  ).required(),
  running: key(
    z.boolean(),
    "false stops all members, and frees their memory for other stacks. Default: true.",
  ),
  api: section(API).describe("How clients reach the API.").optional(),
  network: section(NETWORKS)
    .describe("Networks inside the cluster. They cannot change once the cluster exists.")
    .optional(),
  loadBalancer: section(LOAD_BALANCER_KEYS)
    .describe("Addresses for Services of the type LoadBalancer. Default: they stay pending.")
    .optional(),
  nodeLocalLoadBalancing: flag(
    true,
    "A load balancer on each worker for the API and for konnectivity, so that workers survive " +
      "the loss of a controller. Cannot change once the cluster exists.",
  ),
  caFingerprint: key(
    fingerprint,
    "SHA-256 fingerprint of the cluster's CA certificate (/var/lib/k0s/pki/ca.crt). Takes " +
      "over a running cluster that Pulumi did not create. Default: none.",
  ).map((value) => value.replaceAll(":", "").toLowerCase()),
  maxUnavailable: defaulted(count, 1, "How many members may be down at the same time. Default: 1."),
  drain: section(DRAIN_SITE_KEYS)
    .describe(
      "How a node is drained. PodDisruptionBudgets are always respected; pods of DaemonSets stay.",
    )
    .optional(),
  mirrors: key(
    mirrorsSchema,
    "For a registry such as docker.io, the URL of a mirror, or a list. The workers ask them in " +
      "this order, and then the registry. Default: none.",
  ).map(normalizeMirrors),
  podFirewall: key(
    z.boolean(),
    "The hosts drop packets to the pod network before they reach a worker. Default: true if the " +
      "site installs Cilium, and that uses a tunnel and masquerades.",
  ),
  retainVolumes: key(
    z.boolean(),
    "The volume of a deleted PVC stays until you purge it. false: its StorageClass decides, " +
      "and usually erases it. Default: true, but false for temporary clusters.",
  ),
  backup: section({ ...BACKUP, ...BUCKET_ADDRESS, ...BUCKET })
    .describe(
      "Encrypted backups of the cluster, on the hypervisors of controllers. With a bucket, also " +
        "of the PVCs. Default: daily, without a bucket.",
    )
    .optional(),
};

export const siteClusterSchema = section(CLUSTER_KEYS).describe(
  "The k0s cluster of the VMs that have a role. Default: Pulumi does not manage k0s.",
);
