/** What the core uses of temporary clusters in this layer. */
export {
  checkTenancyKind,
  refuseLeaseBlockingStack,
  refuseLeaseOverOldData,
} from "./leaseRefusals";
