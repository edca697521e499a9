/** What the commands for temporary clusters need of `Hypervisor`. */
export {
  eraseTemporaryCluster,
  notTemporaryError,
} from "../../provider/resources/hypervisor/stackObjects";
