/** A change of ssh.operatorKeys must not lock the provider out of a guest. */
import { inputs } from "../../../../../src/contract/resources/microVm";
import { refuseOperatorKeyLoss } from "../../../../../src/provider/resources/vm/operatorKeys";
import { contextOf } from "../../context";

jest.mock("../../../../../src/clients/ssh/ownKeys", () => ({
  offeredPublicKeys: () => Promise.resolve(["OWN"]),
}));

const [OWN, OTHER] = ["ssh-ed25519 OWN me", "ssh-ed25519 OTHER OWN"];
const path = `/nix/store/${"0".repeat(32)}-x`;
const vm = { host: "h", machineId: "0".repeat(32), name: "kw1", runner: path, toplevel: path };

/** The warnings of two VMs. */
async function change(before: string[] | undefined, operatorKeys: string[]): Promise<string[]> {
  const warnings: string[] = [];
  const context = contextOf("urn", { warning: (_, text) => warnings.push(text) });
  for (const name of ["kw1", "kw2"]) {
    const wanted = inputs.parse({ ...vm, name, address: "", operatorKeys });
    await refuseOperatorKeyLoss(context, wanted, undefined, before);
  }
  return warnings;
}

test("a rotation in one step is refused, and passes with the old key in the list", async () => {
  await expect(change([OWN], [OTHER])).rejects.toThrow(/kw1: .*removes the key.*\n.*Keep the old/);
  expect(await change([OWN], [OTHER, OWN])).toEqual([]);
});

test.each([[undefined], [[OTHER]]])("a list without our key after %j warns once", async (old) => {
  expect(await change(old, [OTHER])).toEqual([expect.stringContaining("none of the keys")]);
});

test("a site without the list has its keys in modules", async () => {
  expect(await change([], [])).toEqual([]);
  expect(await change([OWN], [])).toEqual([expect.stringContaining("none of the keys")]);
});
