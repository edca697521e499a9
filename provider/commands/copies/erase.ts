/** What the commands for temporary clusters need of `Hypervisor`. */
export { eraseCopy, notACopyError } from "../../resources/hypervisor/stackObjects";
