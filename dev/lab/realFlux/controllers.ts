/**
 * Flux's controllers with an API server and a Git server, on this machine. Kubernetes' own
 * controllers do not run, so a deleted namespace or claim only gets its `deletionTimestamp`.
 */
import { spawn } from "node:child_process";
import type { ChildProcess } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Applier, applyObjectSchema } from "../../../src/clients/kube/apply";
import { ApiConnection } from "../../../src/clients/kube/connection";
import { KubeApiFailover } from "../../../src/clients/kube/controllers";
import { freePorts } from "../machines/freePorts";
import { GiteaStandIn } from "../gitea/server";
import { ApiServer, CERTIFICATES, THRIFTY_GO } from "../kubernetes/apiServer";
import { ensureAddOn, ensureKubernetes } from "../kubernetes/ensure";

export const LOGIN = { username: "flux", password: "of-a-test" };

export class RealFlux {
  readonly api: KubeApiFailover;
  readonly git: GiteaStandIn;
  gitUrl = "";
  private readonly children: ChildProcess[] = [];

  private constructor(
    private readonly scratch: string,
    private readonly server: ApiServer,
  ) {
    const read = (name: string): string => readFileSync(join(CERTIFICATES, name), "utf8");
    const identity = { ca: read("ca.crt"), cert: read("client.crt"), key: read("client.key") };
    const open = () => Promise.resolve(connect(server.port, "127.0.0.1"));
    // The certificate has this address.
    const endpoint = { name: "api", address: "198.18.0.21", open };
    this.api = new KubeApiFailover("test", [new ApiConnection(endpoint, identity)]);
    const users = { [LOGIN.username]: LOGIN.password };
    this.git = new GiteaStandIn({ directory: this.directory(), users });
  }

  /** Also puts kubectl on the PATH of this process, for the reader of trees. */
  static async start(): Promise<RealFlux> {
    const programs = await ensureKubernetes();
    const controllers = await ensureAddOn("flux");
    process.env["PATH"] = `${programs}:${process.env["PATH"] ?? ""}`;
    const directory = mkdtempSync(join(tmpdir(), "pulumi-microvm-flux-"));
    const server = await ApiServer.start({ directory, process: () => undefined }, programs);
    const flux = new RealFlux(directory, server);
    await flux.run(controllers).catch(async (error: unknown) => {
      await flux.stop();
      throw error;
    });
    return flux;
  }

  private async run(programs: string): Promise<void> {
    this.gitUrl = `http://127.0.0.1:${await this.git.listen()}`;
    await this.server.kubectl(["create", "--recursive", "--filename", join(programs, "crds")]);
    await this.server.kubectl(["wait", "--for=condition=Established", "crd", "--all"]);
    const env = {
      ...THRIFTY_GO,
      HOME: this.directory(),
      TMPDIR: this.directory(),
      KUBECONFIG: this.server.file,
    };
    const start = (name: string, ...own: string[]): void => {
      const args = ["--metrics-addr=0", "--health-addr=0", "--requeue-dependency=200ms", ...own];
      this.children.push(spawn(join(programs, name), args, { env, stdio: "ignore" }));
    };
    const address = `127.0.0.1:${(await freePorts(1)).join()}`;
    const addresses = [`--storage-addr=${address}`, `--storage-adv-addr=${address}`];
    start("source-controller", `--storage-path=${this.directory()}`, ...addresses);
    start("kustomize-controller");
    start("helm-controller");
  }

  get kubeconfig(): string {
    return this.server.kubeconfig;
  }

  /** A new directory, which `stop` removes. */
  directory(): string {
    return mkdtempSync(join(this.scratch, "part-"));
  }

  async apply(object: object, manager = "pulumi"): Promise<void> {
    const limits = { deadline: Date.now() + 60_000, signal: new AbortController().signal };
    await new Applier(this.api, limits, manager).apply(applyObjectSchema.parse(object));
  }

  async stop(): Promise<void> {
    for (const child of this.children) child.kill("SIGKILL");
    this.api.close();
    await this.git.close();
    await this.server.stop();
    rmSync(this.scratch, { recursive: true, force: true, maxRetries: 3 });
  }
}
