/**
 * Writes the login to a chart's source into Helm's own files. Command-line options would show the
 * password in the process list.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ChartLogin, SeedChart } from "../../../contract/gitops";
import { CA_FILE, PRIVATE_REPOSITORY } from "./commands";

export interface SourceLogin extends ChartLogin {
  chart: SeedChart;
}

/** Where Helm looks up the login to Docker Hub (oras-go, ServerAddressFromHostname). */
const DOCKER_HUB = "https://index.docker.io/v1/";
const OF_DOCKER_HUB = ["docker.io", "registry-1.docker.io"];

/** `configuration`: HELM_CONFIG_HOME, a private directory. */
export function writeLogin(configuration: string, login: SourceLogin): void {
  const { chart, username, password, passCredentials = false } = login;
  if (chart.kind === "repository") {
    const source = { name: PRIVATE_REPOSITORY, url: chart.url, username, password };
    const ca = chart.ca !== undefined && { caFile: CA_FILE };
    const repositories = [{ ...source, ...ca, pass_credentials_all: passCredentials }];
    writePrivate(configuration, "repositories.yaml", { repositories });
  } else if (chart.kind === "oci") {
    const { host } = new URL(chart.url);
    const auth = Buffer.from(`${username}:${password}`).toString("base64");
    const auths = { [OF_DOCKER_HUB.includes(host) ? DOCKER_HUB : host]: { auth } };
    writePrivate(join(configuration, "registry"), "config.json", { auths });
  }
}

function writePrivate(directory: string, name: string, content: object): void {
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(join(directory, name), JSON.stringify(content), { mode: 0o600 });
}
