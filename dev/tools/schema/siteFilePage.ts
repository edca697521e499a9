/** Generates docs/site-file.md from the schema of the site file. Pure. */
import { MAX_SHOWN_ISSUES } from "../../../src/site/parse/issues";
import { LIMITS, formatLimit } from "../../../src/site/parse/limits";
import { schemaOfSite } from "./jsonSchema";
import type { Schema } from "./jsonSchema";
import { page, table } from "./markdown";

/** Without the alternative null. */
const valueOf = (schema: Schema): Schema => schema.anyOf?.[0] ?? schema;

/** The keys below a key, with their schemas. `*` is the key of each entry of a map. */
function keysBelow({ properties = {}, additionalProperties: entry }: Schema): [string, Schema][] {
  const keys = Object.entries(properties).flatMap(([key, schema]): [string, Schema][] =>
    typeof schema === "object" ? [[key, schema]] : [],
  );
  if (typeof entry !== "object" || valueOf(entry).properties === undefined) return keys;
  return [...keys, ["*", entry]];
}

function typeOf({ type = [], enum: values, properties }: Schema): string {
  if (values !== undefined) return values.map((value) => `\`${String(value)}\``).join(", ");
  if (type === "object" && properties === undefined) return "map";
  return type === "array" ? "list" : [type].flat().join(" or ");
}

/** A key with its schema -> the path of the first map that has it. */
type Described = Map<string, string>;

/** The row of a key, and the rows of the keys below it. Keys that are repeated share one row. */
function rowsOf(
  path: string,
  schema: Schema,
  isRequired: boolean,
  described: Described,
): string[][] {
  const value = valueOf(schema);
  const description = schema.description ?? value.description ?? "";
  const own = [`\`${path}\``, typeOf(value), isRequired ? `${description} Required.` : description];
  const keys = keysBelow(value).map(([key, below]) => {
    const isDemanded = value.required?.includes(key) ?? false;
    const id = JSON.stringify([key, below, isDemanded]);
    return { key, below, isDemanded, id, first: described.get(id) };
  });
  // A reference to a single key would not make the table shorter.
  const firsts = keys.flatMap(({ first }) => first ?? []);
  const model = firsts.find((first, index) => firsts.lastIndexOf(first) > index);
  const repeated = keys.filter(({ first }) => model !== undefined && first === model);
  const names = repeated.map(({ key }) => `\`${key}\``).join(", ");
  const rest = keys.filter((one) => !repeated.includes(one));
  for (const { id, first = path } of rest) described.set(id, first);
  return [
    own,
    ...(model === undefined ? [] : [[`\`${path}\`: ${names}`, "–", `As in \`${model}\`.`]]),
    ...rest.flatMap(({ key, below, isDemanded }) =>
      rowsOf(`${path}.${key}`, below, isDemanded, described),
    ),
  ];
}

const INTRO = `<!-- \`npm run schema\` generates this page from the schema in site/. -->

# The site file

This page lists all keys of the site file. \`*\` stands for a name that you choose, for example the
name of a VM. Sizes are written as \`512MiB\`, \`20GiB\` or \`1TiB\`. Durations are written as
\`90s\`, \`5m\` or \`2h\`. [changes.md](changes.md) lists the effect of a change of each key.`;

const SPELLINGS = table(
  ["value", "also accepted", "refused"],
  [
    ["size", "`4Gi`, `4 gib`, `4194304Ki`", "`4G` and `4GB`, which are ambiguous; `4096`"],
    ["duration", "`10min`, `1h30m`, `1h 30min`, `1.5h`, `2d`", "`90`, `10M`"],
    ["number, flag", '`"2"`, `2000m` for `vcpu`; `yes`, `off`, `"true"`', "–"],
    ["one of several words", "any case: `Retain`, `if-required`", "–"],
    ["text", "without quotes, as written: `1.40`; a block after `>`", "–"],
    ["`address`", "`[2001:db8::11]`, `192.0.2.11/24`, `hv1.example.org.`", "a user or a port"],
    ["`hostIp`, networks", "a netmask, a line of `ip address`", "leading zeros, no prefix"],
    ["`ip`", "`192.0.2.21/24`", "a prefix length that its network does not have"],
    ["`mac`", "`02-00-C0-00-02-21`, `0200.c000.0221`, a line of `ip link`", "–"],
    ["`hostKey`", "a line of `ssh-keyscan` or known_hosts", "several keys, a fingerprint"],
    ["`operatorKeys`", "the lines of authorized_keys as one block", "options, such as `from=`"],
    ["`nameservers`", "`192.0.2.1 192.0.2.2`", "–"],
    ["`taints`", "`{ key: gpu, effect: NoSchedule }`", "–"],
    ["`k0sVersion`", "`v1.36`, `v1.36.3+k0s.0`: only the minor version counts", "`1.36.3`"],
    ["`endpoint`", "`https://k8s.example.org:6443`", "another port"],
    [
      "`range`",
      "`192.0.2.200 - 209`, `192.0.2.200/29`, one address, `{ start: A, stop: B }`, " +
        "`{ cidr: N }`; several as a list or with commas",
      "`192.0.2.200/28`, whose network starts at .192",
    ],
    ["`caFingerprint`, `recipients`", "the line of openssl or age-keygen", "a private key"],
  ],
);

const COPIES = `## Sites with copies

The key \`copies\` defines numbered [temporary clusters](ci-and-state.md#temporary-clusters).
Number 2 of stacks/dev.yaml is the stack \`dev-2\`. Its cluster is \`NAME-2\`, and its VM \`kw1\` is
\`dev-2-kw1\` on the hypervisor, with at most 63 characters. The host name stays \`kw1\`. An
address that moves with the number also moves where another key repeats it, such as \`endpoint\`,
\`nameservers\` or a setting. It does not move inside a URL, or in the GitOps tree.`;

const REFUSED_WITH_COPIES =
  "`validate` refuses keys that would be the same in all temporary clusters, " +
  "such as `mac`, `pciDevices`, " +
  "`forward` and writable shares. They also cannot have `import`, `protect` or `system`. " +
  "`memory` and `disk` of each hypervisor must hold all temporary clusters.";

const FORMAT = [
  COPIES,
  REFUSED_WITH_COPIES,
  "## Other spellings",
  SPELLINGS,
  "The file is UTF-8, or UTF-16 with a byte order mark, with any line ends. Anchors, aliases " +
    "and merge keys (`<<: *name`) work everywhere. Top-level keys that start with `x-` only " +
    "hold anchors.",
  "## Limits",
  table(
    ["what", "limit"],
    [
      ["size of the file (1,000 VMs take about 200 KiB)", formatLimit(LIMITS.bytes)],
      ["tokens: keys, values, comments and punctuation marks", formatLimit(LIMITS.tokens)],
      ["items of a list, or keys of a map, except in values of charts", formatLimit(LIMITS.items)],
      [
        "characters of a key or value, except in values of charts and `gitops.settings`",
        formatLimit(LIMITS.characters),
      ],
      ["jump hosts behind each other", formatLimit(LIMITS.hops)],
      ["VMs of all entries with `count`", formatLimit(LIMITS.countedVms)],
      ["levels of maps and lists, also through aliases", formatLimit(LIMITS.depth)],
      [
        "keys and values that all aliases repeat, at least one each",
        formatLimit(LIMITS.aliasNodes),
      ],
      ["text that all aliases repeat", formatLimit(LIMITS.aliasCharacters)],
      [
        "time and memory for a site in TypeScript, whose size is that of its JSON",
        `${LIMITS.moduleSeconds} s, ${formatLimit(LIMITS.moduleMemoryMiB)} MiB`,
      ],
    ],
  ),
  `A run shows up to ${MAX_SHOWN_ISSUES.ofOneValue} issues of one kind for each list or map, and ` +
    `${MAX_SHOWN_ISSUES.ofFile} in all. It counts the others.`,
];

/** Text of docs/site-file.md. */
export function siteFilePage(): string {
  const site = schemaOfSite();
  const described: Described = new Map();
  // Profiles come last, so that their keys are described with the VMs.
  const keys = keysBelow(site).sort(
    ([a], [b]) => Number(a === "profiles") - Number(b === "profiles"),
  );
  const sections = keys.map(([key, schema]) => {
    const rows = rowsOf(key, schema, site.required?.includes(key) ?? false, described);
    return `## ${key}\n\n${table(["key", "type", "description and default"], rows)}`;
  });
  return page([INTRO, ...sections, ...FORMAT]);
}
