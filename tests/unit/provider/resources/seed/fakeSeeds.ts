/** A `Seed` as the engine drives it, against an API in memory. The test does the work of Helm. */
import { clusterConfigSchema } from "../../../../../src/contract/resources/config";
import { ProviderError } from "../../../../../src/base/errors";
import { encodeRelease, helmRecordPath } from "../../../../../src/clients/helm/release";
import { HELM_RELEASES_PATH } from "../../../../../src/clients/helm/helmReleases";
import { stackOwnerLabels } from "../../../../../src/clients/helm/ownership";
import { ClusterHelmReleases } from "../../../../../src/clients/helm/releases";
import { withPulumiLifecycle } from "../../../../../src/provider/lifecycle/lifecycle";
import type { Context } from "../../../../../src/provider/lifecycle/resource";
import { helmSeedResource } from "../../../../../src/provider/resources/seed";
import type { WireMap } from "../../../../../src/base/wire";
import { FakeApi } from "../../../clients/kube/fakeApi";
import { URN, contextWith } from "../../../clients/git/gitServers";

export const bound = withPulumiLifecycle(helmSeedResource);

export const WANTED: WireMap = {
  cluster: "production",
  releaseName: "demo",
  namespace: "apps",
  storageNamespace: "apps",
  chart: { kind: "repository", url: "https://x", name: "demo", version: "1.0.0" },
  values: "{}",
};
/** As it is recorded after an installation by Pulumi. */
export const RECORDED: WireMap = {
  ...WANTED,
  owner: "pulumi",
  status: "deployed",
  revision: 1,
  generations: {},
  adopted: false,
  restarted: [],
  ready: true,
  writers: {},
};

export class FakeSeeds {
  readonly api = new FakeApi();
  /** What the engine got, of all passes. */
  readonly said: string[] = [];
  /** What Helm does. */
  helm = (): Promise<string> => Promise.reject(new ProviderError("operation", "demo: Helm ran"));

  /** A provider process that has seen nothing yet. */
  pass(): Context {
    const context = contextWith(this.api, this.said);
    const config = clusterConfigSchema.parse({ name: "production", members: {}, drain: {} });
    const stream = () => Promise.reject(new Error("Helm does not run"));
    const releases = new ClusterHelmReleases(
      Object.assign(this.api, { config, stream }),
      undefined,
    );
    jest.spyOn(releases.helm, "run").mockImplementation(() => this.helm());
    jest.spyOn(releases.helm, "runAlone").mockImplementation(() => this.helm());
    Object.assign(context.pool, { releases: () => releases });
    return context;
  }

  /** The latest revision. Records of others stay. */
  release(status: string, manifest = "", revision = 1, config: object = {}): void {
    const chart = { metadata: { name: "demo", version: "1.0.0" } };
    const labels = { ...stackOwnerLabels(URN), name: "demo", version: String(revision) };
    const data = { release: encodeRelease({ info: { status }, chart, config, manifest }) };
    const record = { metadata: { name: "demo", namespace: "apps", labels }, data };
    this.api.set("/api/v1/secrets/demo", record);
    this.api.set(helmRecordPath("apps", "demo", revision), record);
  }

  helmRelease(status = {}, spec = {}): void {
    const metadata = { name: "demo", namespace: "apps" };
    this.api.set(`${HELM_RELEASES_PATH}/demo`, { metadata, spec, status });
  }

  async create(more: WireMap = {}): Promise<WireMap> {
    return (await bound.create(this.pass(), { ...WANTED, ...more }, false)).properties;
  }

  update(state: WireMap, more: WireMap = {}): Promise<WireMap> {
    return bound.update(this.pass(), { state, inputs: state }, { ...WANTED, ...more }, false);
  }

  async read(state: WireMap): Promise<WireMap | undefined> {
    return (await bound.read(this.pass(), "", state, state))?.properties;
  }
}

/** The paths that differ. */
export const diff = (state: WireMap, news = WANTED): string[] => [
  ...bound.diff(state, news, news, []).keys(),
];
