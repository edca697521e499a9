/** The reads that may fail without a word in several subjects. */
import type { Harmless } from "./sweep";

export const FACTS_BESIDE_THE_API: Harmless = {
  read: /^the fact (unit|version|members)$/,
  because: "the API tells which members there are, and whether they work",
};

/** These hold for a join and a leave too. */
export const OF_A_RESTART: Harmless[] = [
  { read: /^cluster-lock on/, because: "one lease is enough, so a dead host blocks no repair" },
  { read: /^obstacles on/, because: "the operation on the host checks the same again" },
  { read: /^probe on kw2$/, because: "a restart is the repair of a guest that does not answer" },
];
