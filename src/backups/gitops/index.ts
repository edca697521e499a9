/** What the core uses of the backups in this layer. */
export { findK8upFiles } from "./k8up";
