/**
 * Entry point of the npm package. An import enables Node's compile cache, patches Pulumi's SDK and
 * adds an exit hook: docs/design.md#pulumis-internals. The build replaces components/index.js by a
 * bundle, which loads faster.
 */
import "./src/base/compileCache";

export * from "./components";
