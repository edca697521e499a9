/** The connections of one process to a site. Each machine has one connection and one probe. */
import type { StoredSnapshot, BucketAccess } from "../backups/clients";
import { ClusterClient } from "../clients/k0s/access";
import type { MemberConnector } from "../clients/k0s/access";
import { K0sGuest } from "../clients/k0s/k0sGuest";
import { ProviderError } from "../base/errors";
import { GUEST_PROBE } from "../clients/host/facts/guestFacts";
import type { GuestFacts } from "../clients/host/facts/guestFacts";
import { HOST_PROBE } from "../clients/host/facts/hostFacts";
import type { HostFacts } from "../clients/host/facts/hostFacts";
import type { GuestAddress } from "../clients/host/guest";
import { GuestLogin } from "../clients/host/guestLogin";
import { callFromWait } from "../clients/host/operation";
import { hostOfMember } from "../clients/host/vmPlace";
import { MachineClient } from "../clients/host/host";
import type { HostClient } from "../clients/host/host";
import { requireHostConfig, hostNameNow } from "../base/configSchema";
import type { ClosedHostReason, HostConfig, ProviderConfig } from "../base/configSchema";
import { connectSsh } from "../clients/ssh/connection";
import { SshTransport } from "../clients/ssh/transport";
import type { SshConnector } from "../clients/ssh/transport";
import type { EngineLog } from "../base/log";
import { getOrCreate } from "../contract/collections";
import { NoAnswerCache } from "../base/silences";
import type { Call } from "../clients/host/operation";

/** The engine reads a few resources at a time. Each would wait for a dead hypervisor again. */
const UNREACHABLE_SECONDS = 60;

/** What a reader needs. The provider's `Context` extends it. */
export interface ReadContext extends Call {
  pool: SiteConnections;
  log: EngineLog;
  /** Only in a command that opens the bucket: its address and keys, as the stack has them. */
  readBucket?: () => Promise<BucketAccess | undefined>;
  /** Only before an upgrade has given the workers its agent: lists the bucket from this machine. */
  listSnapshotsHere?: (() => Promise<StoredSnapshot[]>) | undefined;
}

interface KnownGuest {
  host: MachineClient<GuestFacts>;
  login: GuestLogin;
}

export class SiteConnections {
  private readonly hypervisors = new Map<string, HostClient>();
  /** Machines by the name of their hypervisor, and guests by `NAME@ADDRESS`. */
  private readonly guests = new Map<string, Map<string, KnownGuest>>();

  /** Set before the first change of this process. Previews and refreshes only read. */
  isChanging = false;
  /** Guests and APIs that have not answered. */
  readonly silences = new NoAnswerCache(() => !this.isChanging);
  /** `status` logs in to each member of the cluster. A pass of the engine must be cheaper. */
  readsAllMembers = false;

  private access: ClusterClient | undefined;

  /** `onSilence` learns of a hypervisor that does not answer, before the attempts are over. */
  constructor(
    readonly config: ProviderConfig,
    private readonly onSilence?: (host: string, error: ProviderError) => void,
  ) {}

  cluster(): ClusterClient {
    if (this.access !== undefined) return this.access;
    const { cluster } = this.config;
    if (cluster !== undefined) {
      return (this.access = new ClusterClient(this.members(), cluster, this.silences));
    }
    throw new ProviderError(
      "input",
      "the provider's configuration has no cluster",
      "Set `cluster` and the roles in the site again, and run up. A later up can end the cluster.",
    );
  }

  private members(): MemberConnector {
    return {
      guest: (name, { host, address }) => new K0sGuest(this.guest(host, { name, address })),
      stream: async (limits, { host, address }, port) => {
        const call = { urn: "", status: () => undefined, ...limits };
        const members = Object.entries(this.config.cluster?.members ?? {});
        const [name = ""] = members.find(([, one]) => one.address === address) ?? [];
        return this.get(await hostOfMember(this, call, { name, host })).stream(call, address, port);
      },
      closed: (host) => this.closed(host),
    };
  }

  /** A hypervisor of the configuration, by its current or its former name. */
  get(oldOrNewName: string): HostClient {
    const name = hostNameNow(this.config, oldOrNewName);
    const known = this.hypervisors.get(name);
    if (known !== undefined) return known;
    const config = this.configOf(name);
    const transport = new SshTransport(name, (wait) =>
      connectSsh(name, config, this.config, wait, (error) => this.onSilence?.(name, error)),
    );
    const waitSeconds = config.waitTimeoutSeconds;
    const onFacts = (facts: HostFacts): void => this.renewGuests(name, facts);
    const host = new MachineClient<HostFacts>(transport, {
      probe: HOST_PROBE,
      waitSeconds,
      onFacts,
      unreachableSeconds: UNREACHABLE_SECONDS,
    });
    this.hypervisors.set(name, host);
    return host;
  }

  configOf(name: string): HostConfig {
    return requireHostConfig(this.config, name);
  }

  /**
   * A guest as a host: logged in to as root, through the connection of its hypervisor. When the
   * connection is opened, the key from the hypervisor's probe is pinned.
   */
  guest(hypervisor: string, guest: GuestAddress): MachineClient<GuestFacts> {
    const via = hostNameNow(this.config, hypervisor);
    const guests = getOrCreate(this.guests, via, () => new Map<string, KnownGuest>());
    const key = `${guest.name}@${guest.address}`;
    const known = guests.get(key);
    if (known !== undefined) return known.host;
    const isChanging = (): boolean => this.isChanging;
    const login = new GuestLogin(this.get(hypervisor), guest, this.config, isChanging);
    const parameters = { guest_address: guest.address };
    const connect: SshConnector = async (wait) => {
      const now = await hostOfMember(this, callFromWait(wait), { name: guest.name, host: via });
      if (now === via) return login.open(wait);
      return new GuestLogin(this.get(now), guest, this.config, isChanging).open(wait);
    };
    const transport = new SshTransport(guest.name, connect, parameters);
    const { waitTimeoutSeconds: waitSeconds } = this.configOf(hypervisor);
    const host = new MachineClient<GuestFacts>(transport, { probe: GUEST_PROBE, waitSeconds });
    guests.set(key, { host, login });
    return host;
  }

  /** Closes the connection to a guest whose key has changed. */
  private renewGuests(hypervisor: string, facts: HostFacts): void {
    for (const { host, login } of this.guests.get(hypervisor)?.values() ?? []) {
      if (login.isStale(facts)) host.renew();
    }
  }

  /** The present names of the hosts of the site. */
  names(): string[] {
    return Object.entries(this.config.hosts).flatMap(([name, host]) => (host.retired ? [] : name));
  }

  nameOf(oldOrNewName: string): string {
    return hostNameNow(this.config, oldOrNewName);
  }

  /** Why the provider may not contact the host. Undefined: it may. */
  closed(name: string): ClosedHostReason | undefined {
    const host = this.config.hosts[hostNameNow(this.config, name)];
    if (host?.forget === true) return "forgotten";
    return host?.maintenance === true ? "in maintenance" : undefined;
  }

  /** Drops all that was read, and keeps the connections. */
  forgetReads(): void {
    this.access?.forget();
    this.silences.forget();
    for (const guests of this.guests.values()) {
      for (const { host } of guests.values()) host.forgetFacts();
    }
    for (const host of this.hypervisors.values()) host.forgetFacts();
  }

  close(): void {
    this.access?.close();
    for (const guests of this.guests.values()) {
      for (const { host } of guests.values()) host.close();
    }
    for (const host of this.hypervisors.values()) host.close();
  }
}
