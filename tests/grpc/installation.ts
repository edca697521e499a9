/** The compiled package with the SDK of this Jest project, for tests that start programs. */
import { cpSync, mkdtempSync, realpathSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { checkout } from "../../dev/lab/paths";

const SDK = join("node_modules", "@pulumi", "pulumi");

/**
 * For the top of a test file. Returns a directory with `bin`, and with the SDK at its usual path.
 * Jest maps the SDK only in its own process, so the project `sdk` needs a copy.
 */
export function useInstallation(): string {
  const sdk = dirname(require.resolve("@pulumi/pulumi/package.json"));
  if (sdk === join(checkout, SDK)) return checkout;
  const root = realpathSync(mkdtempSync(join(tmpdir(), "pulumi-microvm-sdk-")));
  const directory = join(root, "project");
  beforeAll(() => {
    // Node finds all other packages in the parent directory.
    symlinkSync(join(checkout, "node_modules"), join(root, "node_modules"));
    cpSync(sdk, join(directory, SDK), { recursive: true });
    for (const part of ["bin", "package.json"]) {
      cpSync(join(checkout, part), join(directory, part), { recursive: true });
    }
  });
  afterAll(() => rmSync(root, { recursive: true }));
  return directory;
}
