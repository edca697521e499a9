/**
 * Entry point of the npm package. An import enables Node's compile cache and repairs two
 * faults of Pulumi's SDK. It has no other side effects. The build replaces components/index.js by a
 * bundle, which loads faster.
 */
import "./base/compileCache";

export * from "./components";
