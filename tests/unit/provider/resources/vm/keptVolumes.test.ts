/** Which volumes a preview reports as kept, because their VM runs with them. */
import { makeOwnershipRecord } from "../../../../../src/base/ownership";
import { warnOfKeptVolumes } from "../../../../../src/provider/resources/vm/keptVolumes";
import type { VmSpec } from "../../../../../src/provider/resources/vm/state";
import { runningVm, siteVm } from "./changedVm";
import { contextOf } from "../../context";

const urn = (stack: string, name: string): string =>
  `urn:pulumi:${stack}::p::microvm:index:Volume::${name}`;
const image = (name: string): string => `/var/lib/microvms/kw1/${name}.img`;
const record = (name: string, onDelete: string, stack = "lab"): [string, string] => [
  `volumes/kw1.${name}`,
  makeOwnershipRecord(urn(stack, name), { image: image(name), onDelete }),
];
const records = new Map([
  record("var", "delete"),
  record("data", "trash"),
  record("old", "retain"),
  record("theirs", "delete", "prod"),
]);

function warnings(more: Partial<VmSpec>): string[] {
  const found: string[] = [];
  const context = contextOf(urn("lab", "kw1"), { warning: (_, text) => found.push(text) });
  const hardwareParts = { volumes: `var (${image("var")})` };
  const wanted = siteVm({ hardware: "i", hardwareParts, ...more });
  warnOfKeptVolumes(context, { records }, wanted, runningVm());
  return found;
}

test("those that leave while the VM keeps its hardware", () => {
  const [text = "", ...others] = warnings({ updatePolicy: "onNextBoot" });
  expect(others).toEqual([]);
  expect(text).toMatch(/kw1\.data leaves the site, .*\/data\.img, the image is kept, .*: trash\n/);
  expect(text).toMatch(/: pulumi-microvm purge kw1\.data$/);
});

test("none if the VM restarts, or if the volumes of the site are not known", () => {
  expect(warnings({})).toEqual([]);
  expect(warnings({ updatePolicy: "onNextBoot", hardwareParts: {} })).toEqual([]);
});
