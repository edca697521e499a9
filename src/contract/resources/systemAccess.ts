/** How a hypervisor can be reached when a system runs, as the flake's output describes it. */
import { z } from "zod";

const texts = z.array(z.string());

const listener = z
  .object({
    address: z.string().describe("Empty for all addresses."),
    port: z.int(),
  })
  .meta({ id: "SshListener" });

const user = z
  .object({ name: z.string(), keys: texts.describe("Lines of authorized_keys.") })
  .meta({ id: "SshUser" });

const network = z
  .object({
    bridge: z.string().describe("The bridge of the LAN. Empty without one."),
    card: z.string().describe("The card of the uplink. It is a port of that bridge."),
    interfaces: z
      .array(z.object({ name: z.string(), dhcp: z.boolean() }).meta({ id: "SystemInterface" }))
      .optional()
      .describe("The interfaces that microvm-networks configures, and whether a lease remains."),
    addresses: texts.describe("The static addresses of all interfaces, with prefix length."),
    routes: texts
      .optional()
      .describe(
        "The destinations of static routes, such as 0.0.0.0/0. Absent if only the site is known: " +
          "the system may then have further addresses.",
      ),
    dhcpOnBridge: z.boolean().default(false),
    dhcpOnOthers: z.boolean().default(true).describe("Other cards may be configured at run time."),
  })
  .meta({ id: "SystemNetwork" });
export type SystemNetwork = z.infer<typeof network>;

const login = z
  .object({
    listeners: z.array(listener).describe("Where sshd listens. Empty without sshd."),
    users: z.array(user).describe("The declared users that can log in."),
    allowsRoot: z.boolean().default(true),
    allowsSudo: z.boolean().default(true).describe("Some rule of sudo requires no password."),
    mutableUsers: z.boolean().default(true).describe("Users that were added by hand remain."),
    readsHome: z.boolean().default(true).describe("sshd reads ~/.ssh/authorized_keys."),
    hasOtherKeys: z
      .boolean()
      .default(false)
      .describe("sshd has further sources of keys: files, a command or a certificate authority."),
  })
  .meta({ id: "SystemLogin" });
export type NixosSshLogins = z.infer<typeof login>;

export const nixosAccessSchema = z
  .object({ network: network.optional(), login: login.optional() })
  .meta({ id: "SystemAccess" });
export type SystemAccess = z.infer<typeof nixosAccessSchema>;
