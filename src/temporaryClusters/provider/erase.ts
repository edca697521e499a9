/** What the commands for temporary clusters need of `Hypervisor`. */
export { eraseCopy, notACopyError } from "../../provider/resources/hypervisor/stackObjects";
