/** Objects of K8up, as the API lists them. */
export const hoursAgo = (hours: number): string =>
  new Date(Date.now() - hours * 3_600_000).toISOString();

export const schedule = (namespace: string, when = "@daily-random", hours = 1000): object => ({
  metadata: { name: "claim-backups", namespace, creationTimestamp: hoursAgo(hours) },
  spec: {
    backend: {
      s3: { endpoint: "https://s3", bucket: "b" },
      volumeMounts: [{ name: "restic-wrapper" }],
    },
    backup: { schedule: when, volumes: [{ name: "certs" }] },
  },
});

export const snapshot = (hours: number, more: object = {}, namespace = "shop"): object => ({
  metadata: { namespace },
  spec: {
    id: `id${hours}`,
    date: hoursAgo(hours),
    paths: ["/data/data"],
    repository: "s3:https://s3/b",
    ...more,
  },
});

/** A Backup or a Prune. Without a reason, it still runs. */
export const run = (hours: number, reason?: string): object => ({
  metadata: { name: `run${hours}`, namespace: "shop", creationTimestamp: hoursAgo(hours) },
  status: { conditions: reason ? [{ type: "Completed", status: "True", reason }] : [] },
});
