/** A registry in the lab, and the real Distribution on hv1 with the unit of our module. */
import { mkdirSync, readFileSync, rmSync, writeFileSync, cpSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";
import { HOSTS } from "../../../dev/lab/machines/network";
import { directoryOf, labSource } from "../../../dev/lab/paths";
import { distributionProgram } from "../../../dev/lab/pods/distribution";
import { blobHash, makeLabImage } from "../../../dev/lab/pods/imageArchive";
import { LAB_REGISTRY } from "../../../dev/lab/pods/programs";
import { evaluate } from "../../nix/nix";
import { OPERATOR } from "../guides/templateCharts";
import { terminate } from "../kill";
import { execute, lab, ok, on, start, until } from "../lab";
import type { Started } from "../lab";

export const CACHE_HOST = "198.18.0.11";
export const CACHE_URL = `http://${CACHE_HOST}:5001`;
const UNIT = `image-cache-${LAB_REGISTRY.replace(":", "-")}`;
export const CACHE_DIRECTORY = `/var/cache/${UNIT}/`;
const PROGRAMS = "/opt/image-cache";
export const CURL = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*"];

export class UpstreamRegistry {
  readonly certificate: string;
  private server: Started | undefined;

  constructor(private readonly directory: string) {
    this.certificate = join(directory, "certificate.pem");
  }

  async start(): Promise<void> {
    mkdirSync(this.directory);
    const request = "req -x509 -newkey ed25519 -nodes -subj /CN=lab -addext".split(" ");
    const files = ["-keyout", join(this.directory, "key.pem"), "-out", this.certificate];
    await execute("openssl", ...request, `subjectAltName=IP:${OPERATOR}`, ...files);
    const server = join(labSource, "standIns", "registry.mjs");
    this.server = start(
      ["exec", "node", server, this.directory, ...LAB_REGISTRY.split(":")],
      "",
      0,
    );
    const url = `https://${LAB_REGISTRY}/v2/`;
    await until(url, 60, () => execute(...CURL, "--cacert", this.certificate, url));
  }

  /** Adds an image that prints its tag. Returns the hash of its layer. */
  async publish(tag: string): Promise<string> {
    const { layer, config, manifest } = await makeLabImage(tag);
    writeFileSync(join(this.directory, tag), manifest);
    for (const blob of [layer, config, manifest]) {
      writeFileSync(join(this.directory, `sha256:${blobHash(blob)}`), blob);
    }
    return blobHash(layer);
  }

  setRateLimit(isLimited: boolean): void {
    const mark = join(this.directory, "limited");
    if (isLimited) writeFileSync(mark, "");
    else rmSync(mark);
  }

  /** The address of each request whose line matches. */
  clients(pattern: string): string[] {
    const lines = readFileSync(join(this.directory, "log"), "utf8").split("\n");
    return lines.filter((line) => line.match(pattern)).map((line) => line.split(" ")[0]);
  }

  async stop(): Promise<void> {
    if (this.server !== undefined) await terminate(this.server);
  }
}

const generated = z.object({
  settings: z.string(),
  script: z.string(),
  environment: z.record(z.string(), z.string().nullable()),
  serviceConfig: z.record(z.string(), z.coerce.string()),
});

/** `variables`: NAME=VALUE, in addition to those of the module. */
export async function startImageCache(certificate: string, ...variables: string[]): Promise<void> {
  const { settings, script, environment, serviceConfig } = generated.parse(
    evaluate(`let c = t.virtualization [ { microvm-virtualization.imageCache = {
      address = "${CACHE_HOST}/24";
      ports."${LAB_REGISTRY}" = 5001;
    }; } ]; in c.systemd.services."${UNIT}" // {
      settings = c.environment.etc."${UNIT}.json".text;
    }`),
  );
  const programs = join(directoryOf(HOSTS[0]), "root", PROGRAMS);
  cpSync(await distributionProgram(), join(programs, "registry"));
  cpSync(certificate, join(programs, "ca.pem"));
  writeFileSync(join(programs, "start"), script);
  await ok(lab(["ssh", "hv1", `cat >/etc/${UNIT}.json`], settings));
  const assignments = (values: Record<string, string | null>): string[] =>
    Object.entries(values).flatMap(([name, value]) => (value === null ? [] : `${name}=${value}`));
  const own = { PATH: `${PROGRAMS}:/usr/bin`, SSL_CERT_FILE: `${PROGRAMS}/ca.pem` };
  const options = [
    ...assignments(serviceConfig).map((one) => `-p ${one}`),
    ...[...assignments({ ...environment, ...own }), ...variables].map((one) => `-E ${one}`),
  ].join(" ");
  await on("hv1", `systemd-run --collect -u ${UNIT} ${options} /bin/sh -e ${PROGRAMS}/start`);
  await until("the cache", 60, () => execute(...CURL, `${CACHE_URL}/v2/`));
}

export const stopImageCache = (): Promise<string> => on("hv1", `systemctl stop ${UNIT}`);

export const removeImageCache = (): Promise<string> =>
  on(
    "hv1",
    `systemctl stop ${UNIT}; rm -rf ${PROGRAMS} /etc/${UNIT}.json /var/cache/{,private/}${UNIT}`,
  );
