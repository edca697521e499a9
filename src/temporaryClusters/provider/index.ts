/** What the core uses of temporary clusters in this layer. */
export { eraseTemporaryCluster } from "./erase";
export {
  checkTenancyKind,
  refuseLeaseBlockingStack,
  refuseLeaseOverOldData,
} from "./leaseRefusals";
