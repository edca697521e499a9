/**
 * Keeps a program that is stuck from counting as complete. If it waits for a promise that never
 * settles, Node runs out of work, and the SDK tells the engine that the program is done. The engine
 * then deletes all that was not registered. The SDK looks for such promises only when the process
 * exits, so a stuck program must exit before that message.
 */
import { rpcKeepAlive } from "@pulumi/pulumi/runtime/settings";
import * as pulumi from "./pulumi";

const resources: pulumi.Resource[] = [];

/** The program is not complete until the engine has answered the registration of this resource. */
export function expectRegistration(resource: pulumi.Resource): void {
  resources.push(resource);
}

/** All resources so far, apart from components and providers. */
export const expectedResources = (): pulumi.Resource[] => [...resources];

function exitIfStuck(): void {
  const stack = pulumi.getStackResource();
  if (stack === undefined) return;
  const pending = new Set<pulumi.Output<unknown>>([stack.outputs]);
  for (const { urn } of resources) pending.add(urn);
  for (const output of pending) {
    const settled = (): void => void pending.delete(output);
    pulumi.isSecret(pulumi.recover(output, () => undefined)).then(settled, settled);
  }
  // The SDK sends its message when Node runs out of work for the second time.
  setImmediate(() => {
    if (pending.size === 0) return;
    // The SDK does not know the program's promises. An open one of its own makes it fail the run.
    rpcKeepAlive();
    process.exit();
  });
}

process.once("beforeExit", exitIfStuck);
