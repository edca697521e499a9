/** The stack outputs of a run that fails. */
import { RegisterResourceOutputsRequest } from "@pulumi/pulumi/proto/resource_pb";
import { messageOf } from "../../contract/errors";
import { askEngine, fullStackName } from "./lastState";
import * as pulumi from "./pulumi";

/**
 * Registers the outputs of the last run, until the program has its own. If a step fails, the engine
 * ends before it gets those. It then keeps the old outputs in the state, but prints them all as
 * removed. The engine uses the last registration of a run.
 *
 * An empty map would not do: after Ctrl-C the engine stores what was registered, and the kubeconfig
 * would be lost. Never rejects, because only the display depends on it.
 */
export async function keepLastOutputs(): Promise<void> {
  const stack = pulumi.getStackResource();
  if (stack === undefined) return;
  // A program that does not wait for `run` has registered its outputs already.
  const program = { hasOutputs: false };
  try {
    pulumi.recover(stack.outputs, () => ({})).apply(() => (program.hasOutputs = true));
    const name = fullStackName();
    const token = "pulumi:pulumi:readStackOutputs";
    const answer = await askEngine(token, { name }, { keepsReferences: true });
    // Secrets keep their marks, because the values are not decoded.
    const outputs = answer?.getFieldsMap().get("outputs")?.getStructValue();
    const urn = await new Promise<string>((resolve) => stack.urn.apply(resolve));
    const monitor = pulumi.getMonitor();
    if (outputs === undefined || monitor === undefined || program.hasOutputs) return;
    const request = new RegisterResourceOutputsRequest();
    request.setUrn(urn);
    request.setOutputs(outputs);
    await new Promise<void>((resolve, reject) => {
      monitor.registerResourceOutputs(request, (error) => (error ? reject(error) : resolve()));
    });
  } catch (error) {
    void pulumi.log.debug(`the last stack outputs were not registered: ${messageOf(error)}`);
  }
}
