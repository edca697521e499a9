/** The Services of the stack output `web`, as data. The `Site` records them for the last lines. */
import { z } from "zod";

export const webService = z.object({
  /** Its key in the stack output. */
  label: z.string(),
  namespace: z.string(),
  name: z.string(),
  /** Its fixed address, or that of a worker if `port` is a node port. */
  address: z.string(),
  port: z.number(),
});
export type WebService = z.infer<typeof webService>;

/** `192.0.2.9:30080`, without the default port of HTTP. */
export const webAuthority = ({ address, port }: Pick<WebService, "address" | "port">): string =>
  port === 80 ? address : `${address}:${port}`;
