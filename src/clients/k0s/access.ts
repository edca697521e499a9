/**
 * The provider's access to the cluster. Each provider process has one instance. It reads the client
 * certificate once, sends requests to any controller that answers, and shares the observed state
 * between all resources.
 *
 * Reading that certificate takes a login to a guest, or about 15 round trips. So a process that
 * only reads uses the token of the stack's kubeconfig instead, if the first controller accepts it.
 */
import type { Duplex } from "node:stream";
import { isController } from "../../contract/names";
import { callFromWait } from "../host/operation";
import type { Call } from "../host/operation";
import type { ClosedHostReason } from "../../base/configSchema";
import type { Reading } from "../../base/reading";
import { SharedTask } from "../../base/shared";
import { NoAnswerCache } from "../../base/silences";
import { Wait } from "../../base/wait";
import type { Limits } from "../../base/wait";
import { vmHostName } from "../../base/clusterConfig";
import type { ClusterConfig, ClusterMember } from "../../contract/resources/config";
import { acceptsAdminToken } from "./adminAccount";
import { readEtcdAlarms } from "./etcdAlarms";
import { findApiIdentity, findLiveController } from "./identity";
import type { FoundApiIdentity, ClusterNameAndCa } from "./identity";
import type { K0sGuestApi } from "./k0sGuest";
import { kubeconfigToken } from "./kubeconfig";
import { ApiConnection } from "../kube/connection";
import type { HttpAnswer, KubeApiRequest, KubeApiEndpoint } from "../kube/connection";
import type { KubeCert, KubeLogin, KubeToken } from "../kube/connection";
import { KubeClient } from "../kube/client";
import type { KubeApi } from "../kube/client";
import { KubeApiFailover } from "../kube/controllers";
import { ApiFailure } from "../kube/failure";
import { ImagePullWatcher } from "../kube/imagePulls";
import type { ImagePull } from "../kube/imagePulls";
import { listEtcdMembers, listNodes } from "../kube/lists";
import { KubeRestClient } from "../kube/objectClient";
import type { ObjectApi } from "../kube/objectClient";
import type { PodPort } from "../kube/portForward";
import type { EtcdMember } from "../kube/objects";
import { requireApiReady, waitThroughApiPause } from "../kube/readyz";
import { listedMembers } from "./observed";
import type { K0sState } from "./observed";
import type { ObservedMember } from "./members";

const LOOK_MS = 120_000;
/** Callers that wait for a change accept observations of at most this age. */
const FRESH_MS = 500;

export type MemberLocation = Pick<ClusterMember, "host" | "address">;

/** Reaches the members. The pool of hosts implements it. */
export interface MemberConnector {
  guest(name: string, place: MemberLocation): K0sGuestApi;
  /** Opens a stream from the member's hypervisor to the member's address. */
  stream(limits: Limits, place: MemberLocation, port: number): Promise<Duplex>;
  /** Why the provider must not contact the host. Undefined if it may. */
  closed(host: string): ClosedHostReason | undefined;
}

interface Opened {
  login: KubeLogin;
  controllers: KubeApiFailover;
  connections: ApiConnection[];
}

export class ClusterClient {
  private readonly opened: SharedTask<Opened & FoundApiIdentity>;
  private token: KubeToken | undefined;
  /** The connections with that token, from the first attempt on. */
  private byToken: Opened | undefined;
  private tokenState: "unchecked" | "accepted" | "given up" = "unchecked";
  private hasIdentity = false;
  private readonly closing = new AbortController();
  /** The calls that wait for a session, and would take that of the token. */
  private readonly waiting = new Set<(session: Opened) => void>();
  private readonly seen: SharedTask<K0sState>;
  private readonly pulls: ImagePullWatcher;
  /** When the latest observation began, in milliseconds since the epoch. */
  private lookedAt = 0;
  private caFingerprint: string | undefined;

  constructor(
    private readonly hosts: MemberConnector,
    readonly config: ClusterConfig,
    private readonly silences = new NoAnswerCache(),
  ) {
    const { name } = config;
    this.opened = new SharedTask(name, LOOK_MS, (wait) =>
      silences.run("identity", () => this.open(callFromWait(wait))),
    );
    this.seen = new SharedTask(name, LOOK_MS, (wait) => {
      this.lookedAt = Date.now();
      const call = callFromWait(wait);
      return this.inSession(call, (session) => this.look(call, session));
    });
    this.pulls = new ImagePullWatcher(name, (limits) => this.objects(limits));
  }

  /**
   * Sets the recorded fingerprint of the CA. From then on, controllers with the data of another
   * cluster are ignored. Only `K0sCluster` has the fingerprint in its state, and the engine reads
   * it before the members.
   */
  bind(caFingerprint: string, kubeconfig = ""): void {
    this.caFingerprint = caFingerprint;
    this.token ??= kubeconfigToken(kubeconfig, caFingerprint);
  }

  /** Begins the one attempt with the kubeconfig's token, unless the certificate has been read. */
  private tryToken(call: Limits): void {
    if (this.token === undefined || this.byToken !== undefined || this.hasIdentity) return;
    const session = (this.byToken = this.connect(this.token, this.controllers()[0]?.[0]));
    const check = async ([first]: ApiConnection[]): Promise<void> => {
      if (first === undefined || !(await acceptsAdminToken(first, call))) return;
      if (this.tokenState === "given up") return;
      this.tokenState = "accepted";
      for (const resolve of this.waiting) resolve(session);
    };
    check(session.connections).catch(() => undefined);
  }

  /** The provider's client certificate. Read from a controller once, and kept only in memory. */
  async identity(call: Call): Promise<KubeCert> {
    return (await this.sessionByIdentity(call)).identity;
  }

  /** That certificate or the kubeconfig's token, whichever this process uses now. */
  async login(call: Limits): Promise<KubeLogin> {
    return (await this.session(call)).login;
  }

  /** The name of the controller that the client certificate was read from. */
  async controllerName(call: Call): Promise<string> {
    return (await this.sessionByIdentity(call)).controllerName;
  }

  /** A client with the limits of this call. */
  async api(call: Limits): Promise<KubeApi> {
    const { controllers } = await this.sessionByIdentity(call);
    return new KubeClient(controllers, call, () => this.forget());
  }

  /**
   * Sends a request for objects that KubeApi does not support. Throws the same errors as KubeApi.
   */
  request(call: Limits, request: KubeApiRequest): Promise<HttpAnswer> {
    return this.inSession(call, ({ controllers }) => controllers.request(call, request));
  }

  /** The metrics of each API server that answers. */
  async metrics(call: Limits): Promise<string[]> {
    const { connections } = await this.session(call);
    const request = { method: "GET", path: "/metrics", headers: {} };
    const answers = await Promise.allSettled(connections.map((one) => one.request(call, request)));
    return answers.flatMap((one) => (one.status === "fulfilled" ? [one.value.body] : []));
  }

  /** A stream to a port of a pod, through the API. */
  async forward(call: Limits, target: PodPort): Promise<Duplex> {
    const { controllers } = await this.session(call);
    return controllers.forward(call, target);
  }

  /** Objects of any kind, with the limits of this call. */
  objects(call: Limits): ObjectApi {
    return new KubeRestClient(this, call);
  }

  /** The images that the nodes pull, or cannot pull. Concurrent callers share one read. */
  imagePulls(call: Limits): Promise<ImagePull[]> {
    return this.pulls.imagePulls(call);
  }

  /** A TCP stream to the API of a controller that answers. */
  async stream(call: Limits): Promise<Duplex> {
    const { controllers } = await this.session(call);
    return controllers.open(call);
  }

  /** The nodes and the etcd members. All resources share one result until `forget` is called. */
  observe(call: Limits): Promise<K0sState> {
    return this.seen.join(new Wait(this.config.name, call));
  }

  /** Reads the cluster again. Callers that wait at the same time share one read. */
  observeAgain(call: Limits): Promise<K0sState> {
    if (Date.now() - this.lookedAt > FRESH_MS) this.forget();
    return this.observe(call);
  }

  /** All members, from the same observation. */
  async members(call: Limits): Promise<ObservedMember[]> {
    const observed = await this.observe(call);
    return listedMembers(this.config, observed, (host) => this.hosts.closed(host));
  }

  /** Drops the observation. Must be called after a change that did not go through `api`. */
  forget(): void {
    this.seen.forget();
  }

  guest(name: string, place: MemberLocation): K0sGuestApi {
    return this.hosts.guest(name, place);
  }

  /** Returns a controller whose API answers, to run k0s commands there. Never returns `except`. */
  survivor(call: Call, except: string): Promise<K0sGuestApi> {
    const others = this.controllers().filter(([name]) => name !== except);
    const guests = others.map(([name, member]) => this.guest(name, member));
    return findLiveController(call, this.known(), guests);
  }

  /** The alarms of etcd, from the first controller that knows them. `isAnew`: probe again. */
  etcdAlarms(call: Call, isAnew = false): Promise<Reading<readonly string[]>> {
    const controllers = this.controllers().map(([name, member]) => this.guest(name, member));
    return readEtcdAlarms(call, { controllers, caFingerprint: this.caFingerprint, isAnew });
  }

  close(): void {
    this.closing.abort();
    this.byToken?.controllers.close();
    void this.opened.peek()?.then(
      ({ controllers }) => controllers.close(),
      () => undefined,
    );
  }

  /** Repeats the work with the identity if the token has been revoked since its check. */
  private async inSession<T>(call: Limits, work: (session: Opened) => Promise<T>): Promise<T> {
    const session = await this.session(call);
    try {
      return await work(session);
    } catch (error) {
      const isRejected = error instanceof ApiFailure && [401, 403].includes(error.code);
      if (!isRejected || session !== this.byToken) throw error;
      this.tokenState = "given up";
      return work(await this.sessionByIdentity(call));
    }
  }

  /** Each error comes from the session by the identity, which does not wait for the other one. */
  private async session(call: Limits): Promise<Opened> {
    if (!this.silences.onlyReads()) return this.sessionByIdentity(call);
    if (this.byToken !== undefined && this.tokenState === "accepted") return this.byToken;
    this.tryToken(call);
    return new Promise((resolve, reject) => {
      this.waiting.add(resolve);
      void this.sessionByIdentity(call)
        .then(resolve, reject)
        .finally(() => this.waiting.delete(resolve));
    });
  }

  private sessionByIdentity(call: Limits): Promise<Opened & FoundApiIdentity> {
    return this.opened.join(new Wait(this.config.name, call));
  }

  private known(): ClusterNameAndCa {
    return { name: this.config.name, caFingerprint: this.caFingerprint };
  }

  private controllers(): [string, ClusterMember][] {
    return Object.entries(this.config.members).filter(
      ([, { role, host }]) => isController(role) && this.hosts.closed(host) === undefined,
    );
  }

  private async open(call: Call): Promise<Opened & FoundApiIdentity> {
    const guests = this.controllers().map(([name, member]) => this.guest(name, member));
    // After a read with the token, nobody may wait for this any more.
    const signal = AbortSignal.any([call.signal, this.closing.signal]);
    const found = await findApiIdentity({ ...call, signal }, this.known(), guests).catch(
      (error: unknown) => {
        // Each change needs the identity, so a preview must not do without it.
        if (!signal.aborted) this.tokenState = "given up";
        throw error;
      },
    );
    this.hasIdentity = true;
    const { ca, cert, key } = found.identity;
    return { ...found, ...this.connect({ ca, cert, key }, found.controllerName) };
  }

  /** `answering`: the controller to begin with. Those before it have not answered. */
  private connect(login: KubeLogin, answering: string | undefined): Opened {
    const connections = this.controllers().map(
      ([name, member]) => new ApiConnection(this.endpointOf(name, member), login),
    );
    const first = connections.findIndex(({ endpoint }) => endpoint.name === answering);
    const ordered = [...connections.slice(first), ...connections.slice(0, first)];
    const controllers = new KubeApiFailover(this.config.name, ordered, this.silences);
    return { login, connections, controllers };
  }

  private endpointOf(name: string, place: MemberLocation): KubeApiEndpoint {
    const open: KubeApiEndpoint["open"] = (limits, port) => this.hosts.stream(limits, place, port);
    return { name, address: place.address, open };
  }

  /** Lists the nodes and etcd members, and asks each controller whether its API is ready. */
  private async look(call: Call, { login, controllers, connections }: Opened): Promise<K0sState> {
    const [nodes, etcd, answering] = await Promise.all([
      listNodes(controllers, call),
      listEtcdMembers(controllers, call),
      answeringOf(connections, call, this.silences),
    ]);
    const left = this.connectionsToRemovedMembers(etcd, login);
    const others = await answeringOf(left, call, this.silences);
    for (const connection of left) connection.close();
    const ours = answering.map((vm) => vmHostName(this.config, vm));
    return {
      nodes: new Map(nodes.map((node) => [node.name, node])),
      etcd: new Map(etcd.map((member) => [member.name, member])),
      answering: new Set([...ours, ...others]),
      certificates: new Map(
        connections.flatMap(({ endpoint: { name }, expires }): [string, Date][] =>
          expires === undefined ? [] : [[name, expires]],
        ),
      ),
    };
  }

  /**
   * Connections to etcd members that are not in the site. Their hypervisors are unknown, so the
   * streams go through the hypervisor of another controller.
   */
  private connectionsToRemovedMembers(
    etcd: readonly EtcdMember[],
    login: KubeLogin,
  ): ApiConnection[] {
    const host = this.controllers()[0]?.[1].host;
    const controllers = Object.entries(this.config.members).filter(([, one]) =>
      isController(one.role),
    );
    const known = new Set(controllers.map(([vm]) => vmHostName(this.config, vm)));
    if (host === undefined) return [];
    return etcd
      .filter(({ name, isJoined }) => isJoined && !known.has(name))
      .map(({ name, peerAddress: address }) => {
        return new ApiConnection(this.endpointOf(name, { host, address }), login);
      });
  }
}

/** Which controllers have an API that answers. */
async function answeringOf(
  connections: readonly ApiConnection[],
  call: Limits,
  { onlyReads }: NoAnswerCache,
): Promise<string[]> {
  const checks = await Promise.allSettled(
    connections.map((one) =>
      waitThroughApiPause(call, onlyReads, () => requireApiReady(one, call)),
    ),
  );
  const ready = connections.filter((_, index) => checks[index]?.status === "fulfilled");
  return ready.map(({ endpoint }) => endpoint.name);
}
