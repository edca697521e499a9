/** `purge` on a returned host, whose VM was made anew on another host. */
import * as fs from "node:fs";
import { parseProviderConfig } from "../../src/base/parseConfig";
import { purgeCommand } from "../../src/commands/erase/purge";
import { StackHosts } from "../../src/commands/stack/stackHosts";
import { withStackHosts } from "../../src/commands/stack/state";
import { confirmByTypingName } from "../../src/commands/terminal/question";
import type { Terminal } from "../../src/commands/terminal/terminal";
import { section } from "../documents";
import { MOVED, hosts, hv1, hv2, runningOn, siteWith, stack, useMovedVm } from "./movedVm";
import { IMAGE } from "./remedies/site";

jest.mock("../../src/commands/terminal/question", () => ({ confirmByTypingName: jest.fn() }));
jest.mock("../../src/commands/stack/state", () => ({
  withStackHosts: jest.fn(),
  readRecordedState: jest.fn(),
}));
jest.mock("../../src/commands/stack/behind", () => ({ refuseOutdatedCheckout: jest.fn() }));
jest.mock("../../src/commands/stack/site", () => ({ readSiteQuietly: () => undefined }));

useMovedVm();

const WARNED = /Warning: .*last writes:\n {2}hv1: \S+var.img\n.*#get-the-files.*\n.*Type kc1/;

/** Runs the command on hv1. Returns what it has printed and asked. */
async function purge(names: string[], erase = false): Promise<string> {
  let printed = "";
  const print = (text: string): void => void (printed += `${text}\n`);
  const terminal: Terminal = {
    print,
    note: print,
    paint: (_, text) => text,
    during: (_, work) => work(),
  };
  jest.mocked(confirmByTypingName).mockImplementation((_, text) => {
    print(text);
    return Promise.resolve();
  });
  jest.mocked(withStackHosts).mockImplementation((_terminal, _flags, work) => {
    const prefix = "urn:pulumi:lab::model::";
    const resources = [...stack.state].map(([key, recorded]) => {
      const type = `microvm:index:${key.split(" ")[0]}`;
      return { ...recorded, type, urn: `${prefix}${type}::${key.split(" ")[1]}` };
    });
    const state = { config: parseProviderConfig(hosts.config()), resources, prefix };
    const opened = new StackHosts(state, new AbortController().signal);
    return work(opened, state).finally(() => opened.close());
  });
  await purgeCommand(terminal, names, { directory: ".", stack: "lab", host: "hv1", erase });
  return printed;
}

/** Gives hv1 up, makes kc1 on hv2, and takes hv1 in again with its old kc1 off. */
async function replaceVm(): Promise<void> {
  const ofHv2 = Object.entries(siteWith("hv2")).slice(1);
  hosts.forgetsHv1 = true;
  await stack.up(Object.fromEntries(ofHv2.slice(0, 1)));
  await stack.up(Object.fromEntries(ofHv2));
  fs.rmSync(hv1.path("state/autostart/kc1"));
  fs.rmSync(hv1.path("units/microvm@kc1.service"));
  hosts.forgetsHv1 = false;
  await stack.up(siteWith("hv2"));
}

const hasImages = (): boolean[] => [hv1, hv2].map((box) => fs.existsSync(box.moved(IMAGE)));

test("the purge of docs/recovery.md warns, and erases only the old VM", async () => {
  await replaceVm();
  const page = section("docs/recovery.md", "Use the host again");
  expect(page).toContain("purge kw2 kw2.var --host hv2\n");
  expect(await purge(["kc1", "kc1.var"])).toMatch(WARNED);
  expect([hasImages(), runningOn()]).toEqual([[false, true], ["hv2"]]);
  expect(await stack.preview(siteWith("hv2"))).toEqual([]);
});

test("purge --erase refuses the old VM, and warns of a volume that was retained", async () => {
  await replaceVm();
  await expect(purge(["kc1"], true)).rejects.toThrow("hv1 keeps the data of kc1");
  await purge(["kc1"]);
  await expect(purge(["kc1"], true)).rejects.toThrow("hv1 keeps the data of kc1");
  const record = "state/volumes/kc1.var.json";
  hv1.write(record, fs.readFileSync(hv1.path(record), "utf8").replace('"ready"', '"retained"'));
  expect(await purge(["kc1"], true)).toMatch(WARNED);
  expect(hasImages()).toEqual([false, true]);
});

test("the image that a move has left gets no warning", async () => {
  await stack.up(MOVED);
  expect(await purge(["kc1"], true)).not.toContain("last writes");
  expect(hasImages()).toEqual([false, true]);
});
