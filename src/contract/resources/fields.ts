/** Fields of several resources. Valid values are safe in paths and unit names. */
import { z } from "zod";
import { isCidr, isIp } from "../ip";
import { K0S_ROLES } from "../names";

export const nameField = z
  .string()
  .regex(/^[a-z][a-z0-9-]{0,62}$/, "must be lower-case letters, digits and '-', at most 63");

export const kubeNameField = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9-]*[a-z0-9])?$/, "must be lower-case letters, digits and '-'");

export const storePathField = z
  .string()
  .regex(/^\/nix\/store\/[0-9a-z]{32}-[A-Za-z0-9+._?=-]+$/, "must be a Nix store path");

export const absolutePathField = z
  .string()
  .regex(/^(\/[A-Za-z0-9._@+-]+)+$/, "must be an absolute path of plain characters")
  .refine((path) => !path.split("/").includes(".."), "must not have '..'");

export const caFingerprintField = z
  .string()
  .regex(/^([0-9A-F]{2}:){31}[0-9A-F]{2}$/, "must be a SHA-256 fingerprint: AB:CD:...");

export const buildLocationField = z
  .enum(["operator", "host"])
  .meta({ id: "BuildPlace" })
  .default("operator")
  .describe(
    "operator (default): build on the operator's machine and copy. host: build on the host.",
  );

export const nicNameField = z
  .string()
  .regex(/^[A-Za-z0-9_][A-Za-z0-9_.-]{0,14}$/, "must be the name of a network interface");

export const nicNameOrEmptyField = z
  .string()
  .refine(
    (text) => text === "" || nicNameField.safeParse(text).success,
    "must be the name of a network interface",
  )
  .default("");

export const ipField = z.string().refine(isIp, "must be an IP address");

export const cidrField = z.string().refine(isCidr, "must be an IP address with a prefix length");

export const ipOrEmpty = z
  .string()
  .refine((text) => text === "" || isIp(text), "must be an IP address, or empty")
  .default("");

/** A path on the machine that runs Pulumi. It may contain any character. */
export const localPathField = z
  .string()
  .refine((path) => path.startsWith("/"), "must be an absolute path");

export const roleRule = z.enum(K0S_ROLES).meta({ id: "K0sRole" }).describe("What the member does.");

const WORD = "[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?";
const LABEL = "[a-z0-9]([a-z0-9-]*[a-z0-9])?";
const EFFECT = "(NoSchedule|PreferNoSchedule|NoExecute)";

/** The syntax of Kubernetes. k0s does not start with another taint. */
export const taintField = z
  .string()
  .regex(
    new RegExp(`^(${LABEL}(\\.${LABEL})*/)?${WORD}(=(${WORD})?)?:${EFFECT}$`),
    "must be a taint of Kubernetes: key=value:Effect",
  );

/** Object -> who changes it. */
export const objectWritersField = z
  .record(z.string(), z.string())
  // States of older versions do not have it.
  .default({})
  .describe("Object in the cluster -> who changes it: pulumi, or a controller and its object.");
export type KubeObjectWriters = z.infer<typeof objectWritersField>;
