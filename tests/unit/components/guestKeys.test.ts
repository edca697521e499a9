/** Which secret of the stack is the SSH host key of which VM. */
import * as pulumi from "@pulumi/pulumi";
import { readGuestKeySecrets, warnOfStrayGuestKeys } from "../../../components/guestKeys";
import { log } from "../../../components/sdk/pulumi";
import { GuestHostKey } from "../../../src/contract/guestKey";
import { parseSite } from "../../siteFiles";
import { SITE } from "../site/cases";

const warn = jest.spyOn(log, "warn").mockResolvedValue();
const model = parseSite(SITE.replace("vsockCid: 32", "renamedFrom: old"), "x");
const textOf = (byte: number): string => new GuestHostKey(Buffer.alloc(32, byte)).privateText("x");

function configure(keys: Record<string, string>): void {
  const entries = Object.entries(keys).map(([vm, text]): [string, string] => [
    `${pulumi.getProject()}:guestKey-${vm}`,
    text,
  ]);
  pulumi.runtime.setAllConfig(Object.fromEntries(entries));
}

test("a VM gets the secret of its name, else that of its former name", async () => {
  const keyOfKw2 = (): Promise<string> =>
    new Promise((resolve) => void readGuestKeySecrets(model)["kw2"]?.apply(resolve));
  configure({ old: textOf(1) });
  expect(Object.keys(readGuestKeySecrets(model))).toEqual(["kw2"]);
  expect(await keyOfKw2()).toBe(textOf(1));
  configure({ old: textOf(1), kw2: textOf(2) });
  expect(await keyOfKw2()).toBe(textOf(2));
});

test("a secret that is no key is refused, and not shown", () => {
  configure({ kw1: "hunter2" });
  expect(() => readGuestKeySecrets(model)).toThrow(
    /^the secret guestKey-kw1 of the stack is not (?!.*hunter)/,
  );
});

test("a secret under a former or an unknown name causes a warning", () => {
  configure({ kw1: textOf(1), old: textOf(2), gone: textOf(3) });
  warnOfStrayGuestKeys(model);
  expect(warn.mock.calls.map(([text]) => text)).toEqual([
    expect.stringContaining("run: pulumi-microvm guest-key kw2"),
    expect.stringContaining("the secret guestKey-gone belongs to no VM"),
  ]);
});
