/** The refusals of microvm-apply.sh that a preview finds with a read of its own. */
import type { Change, Context } from "../../lifecycle/resource";
import { refuseObstacles } from "../shared/obstacles";
import type { Question } from "../shared/obstacles";
import { decide } from "../vm/decision";
import { requiredKey } from "../vm/guestKey";
import { nameOnHost } from "../vm/state";
import type { Inputs, State } from "../vm/state";

export async function foreseeVm(
  context: Context,
  { isNew, inputs: wanted, observed }: Change<Inputs, State>,
): Promise<void> {
  const { host, name } = wanted;
  const facts = await context.pool.get(host).read(context);
  const { effect } = decide(wanted, observed);
  const kind = isNew && observed === undefined ? "new-vm" : "vm";
  const present = nameOnHost(facts, wanted, context);
  const questions: Question[] = [`${kind}:${present}`];
  const key = requiredKey(wanted);
  if (key !== undefined) questions.push(`host-key:${present}:${key}`);
  if (effect === "start" || effect === "restart") questions.push(`start:${name}`);
  await refuseObstacles(context, host, `VM ${name}`, questions);
}
