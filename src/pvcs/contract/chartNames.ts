/** Tells which objects a chart has probably made, without rendering it. Pure. */

/** By convention, the name of a chart's PVC or pod has that of the release, as whole words. */
export const hasReleaseInName = (name: string, release: string): boolean =>
  `-${name}-`.includes(`-${release}-`);
