/** The site of the bench with the add-ons of the lab's site, and its tree in a repository. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { parseDocument } from "yaml";
import { ensureChartRepository, ensureGitOpsRepository } from "../../lab/standIns/gitops";
import { labSource, stateDirectory } from "../../lab/paths";
import { readLabSite } from "../../lab/stack/site";
import { clusterPlace } from "../ours";
import { clusterSite } from "../site";

const SHAPE = { controllers: 1, workers: 2 };
const tree = join(stateDirectory, "bench", "gitops");

export async function bootstrapSite(): Promise<string> {
  rmSync(tree, { recursive: true, force: true });
  await ensureGitOpsRepository(tree);
  await ensureChartRepository();
  const lab = readLabSite();
  const site = parseDocument(clusterSite(SHAPE, clusterPlace(join(labSource, "flake"))));
  // The disk that the tree names for Ceph.
  site.setIn(["vms", "w001", "volumes"], lab.getIn(["vms", "kw1", "volumes"]));
  site.set("gitops", lab.get("gitops"));
  site.setIn(["gitops", "tree"], tree);
  site.setIn(["gitops", "settings", "OSD_NODE"], "w001");
  site.setIn(["gitops", "seeds", "gitea", "node"], "w001");
  return site.toString();
}
