import type { FileSystemFact } from "../../../clients/host/facts/hostFacts";

/** The file system of a path: the one with the longest mount point above it. */
export function fileSystemOfPath(
  fileSystems: readonly FileSystemFact[],
  path: string,
): FileSystemFact | undefined {
  const above = fileSystems.filter(
    ({ mountPoint }) => mountPoint === "/" || `${path}/`.startsWith(`${mountPoint}/`),
  );
  return above.sort((a, b) => a.mountPoint.length - b.mountPoint.length).at(-1);
}
