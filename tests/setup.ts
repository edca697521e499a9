/** Runs before each test file. Property tests have a fixed seed; a soak run sets MODEL_SEED. */
import type * as FastCheck from "fast-check";
import "./commandMarks";

// Tests never read the SSH configuration or the keys of the user.
process.env["PULUMI_MICROVM_SSH_CONFIG"] = "none";

// A factory, so that only the files with property tests load the library.
jest.mock("fast-check", () => {
  const fc = jest.requireActual<typeof FastCheck>("fast-check");
  fc.configureGlobal({ seed: Number(process.env["MODEL_SEED"] ?? 20261125) });
  return fc;
});

// The index of Pulumi's SDK loads these, and with them TypeScript and npm. Nothing here uses them.
jest.mock("@pulumi/pulumi/runtime/closure/serializeClosure", () => ({}));
jest.mock("@pulumi/pulumi/runtime/closure/codePaths", () => ({}));
jest.mock("@pulumi/pulumi/automation", () => ({}));
