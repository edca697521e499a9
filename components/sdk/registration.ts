/**
 * Waiting for resources without depending on them, and depending on resources that may fail.
 *
 * Versions of the SDK report a failed or skipped resource differently. 3.259 rejects its urn and
 * all its outputs. 3.279 resolves the urn, and makes all outputs unknown. This file hides that.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import * as pulumi from "./pulumi";

/**
 * Resolves when the engine has reported the result of each registration: created, unchanged, failed
 * or skipped. It never rejects.
 *
 * A urn is also known in a preview, and it may reject if the registration failed. `recover`
 * handles this only for the urn, so the failure of the resource is still reported. If the engine is
 * gone, the SDK settles no promise and ends the program.
 */
export async function awaitRegistrations(resources: pulumi.Resource[]): Promise<void> {
  await Promise.all(resources.map(rejectionOf));
}

/**
 * For `registerOutputs` of a component without outputs. Pulumi reports a component as created when
 * its outputs arrive, so they wait for its last resources.
 */
export const emptyOutputsAfter = (resources: pulumi.Resource[]): Promise<Record<string, never>> =>
  awaitRegistrations(resources).then(() => ({}));

/**
 * For `dependsOn`: the resource when it is registered. If its registration failed, this rejects
 * with a RunError that says so, and the SDK does not register the dependent resource.
 *
 * That error must end the program. If the program succeeded, the engine would delete every resource
 * that it did not register, here the VMs of the failed hypervisor. `--continue-on-error` does not
 * prevent this.
 */
export function dependencyOrFail<R extends pulumi.Resource>(resource: R, what: string): Promise<R> {
  const promise = failureOf(resource).then((failure) => {
    if (failure === undefined) return resource;
    // The SDK reports each error object once: all that depends on one failure is one message.
    if (pulumi.RunError.isInstance(failure)) throw failure;
    const message = `${what} failed; resources that depend on it were skipped`;
    // The SDK prints the stack of a RunError that it gets after `main` has ended.
    throw Object.assign(new pulumi.RunError(message), { stack: "" });
  });
  // The SDK reports it when it registers the dependent resource.
  promise.catch(() => undefined);
  return promise;
}

/**
 * An error that ends the run with only its text. Otherwise, the SDK would print a stack, and add
 * `error serializing property` for each dependent value.
 */
export function errorWithoutStack(text: string): Error {
  const error = Object.assign(new pulumi.RunError(text), { stack: "" });
  const { message } = error;
  return Object.defineProperty(error, "message", { get: () => message, set: () => undefined });
}

/**
 * Throws in an inline program of the Automation API. Its host tells the engine that the program has
 * succeeded before it looks for errors, so the engine would delete what `dependencyOrFail` has
 * skipped. Also throws if the SDK does not show which kind of program this is.
 */
export function refuseInlineProgram(): void {
  // The SDK keeps the state of a program here if the program shares its process.
  const states: unknown = Reflect.get(globalThis, "asyncLocalStorage");
  const stackResource = {};
  if (
    !(states instanceof AsyncLocalStorage) ||
    states.run({ stackResource }, pulumi.getStackResource) !== stackResource
  ) {
    throw new pulumi.RunError(
      "with this version of @pulumi/pulumi, pulumi-microvm cannot ensure that a failed run " +
        "deletes no VM. Update pulumi-microvm, or run: npm install -E @pulumi/pulumi@3.279.0",
    );
  }
  if (states.getStore() === undefined) return;
  throw new pulumi.RunError(
    "pulumi-microvm requires a process of its own, so it does not run in an inline program of " +
      "the Automation API. Use a local program: pass `workDir` instead of `program`",
  );
}

/** The output. Undefined if a resource that it depends on has failed. */
export function ifRegistered<T>(output: pulumi.Output<T>): pulumi.Output<T | undefined> {
  const recovered = pulumi.recover<T | undefined>(output, () => undefined);
  if (pulumi.isDryRun()) return recovered;
  const none: pulumi.Output<T | undefined> = pulumi.output(undefined);
  const isKnown = knownOutput(output).then((value) => value !== undefined);
  return pulumi.output(isKnown).apply((known) => (known ? recovered : none));
}

/** Undefined if the registration has succeeded. Only the value of an output proves that. */
async function failureOf(resource: pulumi.Resource): Promise<unknown> {
  const rejection = await rejectionOf(resource);
  if (rejection !== undefined || pulumi.isDryRun()) return rejection;
  // If `--target` skips a creation, some outputs are unknown too, but not the plain inputs.
  for (const [name, value] of Object.entries(resource)) {
    if (["urn", "id"].includes(name) || !pulumi.Output.isInstance(value)) continue;
    if ((await knownOutput(value)) !== undefined) return undefined;
  }
  return new Error("all outputs are unknown");
}

/** Undefined if the output is unknown or rejected. */
export async function knownOutput<T>(output: pulumi.Output<T>): Promise<T | undefined> {
  let known: T | undefined;
  const recovered = pulumi.recover<T | undefined>(output, () => undefined);
  // `apply` skips an unknown value. `isSecret` settles in both cases, and only after the callback.
  await pulumi.isSecret(recovered.apply((value) => void (known = value)));
  return known;
}

/** A plain promise, because an output would make the resource a dependency. */
function rejectionOf({ urn }: pulumi.Resource): Promise<unknown> {
  return new Promise((resolve) => {
    let failure: unknown;
    pulumi
      .recover(urn, (error: unknown) => {
        failure = error;
        return "";
      })
      .apply(() => resolve(failure));
  });
}
