/** `onDestroy: erase`, and copies beside the lasting stack of site.ts. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { dirname } from "node:path";
import { parseProviderConfig } from "../../../src/base/parseConfig";
import { urnPrefixForStack } from "../../../src/base/urn";
import type { WireMap } from "../../../src/base/wire";
import * as removal from "../../../src/temporaryClusters/commands/remove";
import type { Terminal } from "../../../src/commands/terminal/terminal";
import { StackHosts } from "../../../src/commands/stack/stackHosts";
import { sharedTenancyName } from "../../../src/provider/resources/hypervisor/hostRecords";
import { recordUrnPrefix } from "../../../src/provider/resources/vm/rename";
import { followRemedy } from "../../remedies/follow";
import { GUARD, SOAK, THOROUGH, soakTest, spread } from "../../selection";
import { stepsUpTo } from "../../sample";
import { OFF, box, endpointOf, expectData, host, key, newStack } from "./site";
import { operator, remove, stack, useSite, useStack } from "./site";
import type { Site } from "./site";

useStack();
const guardTest = (title: string, run: () => Promise<void>, timeoutMs?: number): void =>
  (THOROUGH ? test : soakTest)(`${title} ${GUARD}`, run, timeoutMs);

function put(path: string): void {
  fs.mkdirSync(dirname(box.path(path)), { recursive: true });
  box.write(path, "data\n");
}
const has = (path: string): boolean => fs.existsSync(box.path(path));

/** The directories and locks that all stacks of a host use. */
const COMMON = /^(state|gcroots|run)\/[a-z-]+$|^run\/locks\/[a-z]+$/;
function files(): string[] {
  const run = fs.readdirSync(box.path("run"), { recursive: true, encoding: "utf8" });
  const all = [...Object.keys(box.contents()), ...run.map((path) => `run/${path}`)];
  return all.filter((path) => !COMMON.test(path)).sort();
}

describe("onDestroy: erase", () => {
  const erasing = (...spared: string[]): Site => ({
    hypervisor: { erase: { cluster: "lab", spared } },
  });

  test("leaves only the user's files, and follows no link of a guest", async () => {
    for (const path of ["microvms/kc1/share/file", "state/backups/lab/one"]) put(path);
    fs.symlinkSync(box.path("microvms/kc1/share"), box.path("microvms/kc1/etc/link"));
    await operator.up(erasing());
    await stack.destroy();
    expect(files()).toEqual(["microvms/kc1", "microvms/kc1/share", "microvms/kc1/share/file"]);
  });

  guardTest("loses nothing in an up, and then also erases what has left earlier", async () => {
    const far = { image: box.path("etc/far.img") };
    await operator.up({ ...erasing(), volumes: { var: {}, far, old: { onDelete: "trash" } } });
    await operator.up({ ...erasing(), vm: null });
    expectData();
    await stack.destroy();
    expect([files(), has("etc/far.img"), has("etc")]).toEqual([[], false, true]);
  });

  guardTest("keeps the data of a hypervisor that only leaves the site", async () => {
    await operator.up(erasing());
    useSite({ host: { retired: true } });
    await stack.up({});
    expectData();
    expect(stack.warnings.at(-1)).toMatch("only a destroy erases");
  });

  for (const shared of [false, true]) {
    guardTest(`of an older state erases nothing, with shared: ${shared}`, async () => {
      await operator.up({ hypervisor: { ...erasing().hypervisor, shared } });
      const older = new Map([...stack.state].map(([name, entry]) => [name, { ...entry }]));
      await operator.up({ hypervisor: { shared: !shared } });
      await operator.up({ hypervisor: { shared } });
      for (const [name, entry] of older) stack.state.set(name, entry);
      await stack.destroy();
      expectData();
      expect(stack.warnings.at(-1)).toMatch("a later up has removed that");
    });
  }

  guardTest("erases if the site asks for it a second time", async () => {
    for (const site of [erasing(), {}, erasing()]) await operator.up(site);
    await stack.destroy();
    expect(files()).toEqual([]);
  });

  guardTest("keeps backups that a destroyed stack may have left", async () => {
    put("state/backups/lab/one");
    put("state/shares/old.json");
    box.write("state/shares/old.json", '{"version":1,"urn":"urn:pulumi:old::model::a::old"}\n');
    await operator.up(erasing());
    await stack.destroy();
    expect([has("state/backups/lab/one"), has("microvms/kc1")]).toEqual([true, false]);
  });

  const KEPT: [string, () => unknown, string[]][] = [
    ["the site protects", () => undefined, ["kc1"]],
    ["was not in the state", () => stack.state.delete("Volume kc1-var"), []],
    ["is a mount point", () => box.write("mounts", `a ${box.path("microvms/kc1/etc/a")} b\n`), []],
  ];
  for (const [reason, prepare, spared] of KEPT) {
    guardTest(`keeps a VM: ${reason}`, async () => {
      await operator.up(erasing(...spared));
      prepare();
      await stack.destroy();
      expectData();
      expect([has("microvms/kc1/etc/ssh"), has("state/hosts/host.json")]).toEqual([true, false]);
      expect(stack.warnings.at(-1)).toMatch(new RegExp(`not erased: kc1 .*${reason}`));
    });
  }

  guardTest("keeps a VM that was imported, also after a rename", async () => {
    for (const path of ["state/vms/kc1.json", "state/guests/kc1"]) remove(path)();
    await operator.up({});
    stack.alias("Volume kc1-var", "Volume kc2-var");
    stack.alias("MicroVm kc1", "MicroVm kc2");
    await operator.up({ ...erasing(), name: "kc2", renamedFrom: "kc1" });
    await stack.destroy();
    expectData("/var/lib/microvms/kc2/var.img");
    expect(stack.warnings.at(-1)).toMatch("not erased: kc2 (it was imported)");
  });
});

describe("a copy", () => {
  const NAME = { stack: "dev-2", project: "model" };
  const prefix = urnPrefixForStack(NAME);
  const LASTING: Site = { hypervisor: { shared: true } };
  const site = (more: WireMap = {}, memoryMiB = 1): Site => ({
    name: "dev-2-a",
    hypervisor: {
      ...{ shared: true, copyOf: "dev", cluster: "dev-2" },
      ...{ wants: [{ name: "dev-2-a", memoryMiB }], ...more },
    },
  });
  const terminal: Terminal = {
    print: () => undefined,
    note: () => undefined,
    paint: (_, text) => text,
    during: (_, work) => work(),
  };

  async function withHosts<T>(work: (hosts: StackHosts) => Promise<T>): Promise<T> {
    const hosts = JSON.stringify({ hv1: endpointOf(host) });
    const config = parseProviderConfig({ hosts, agent: "false", privateKey: key.privateKey });
    const all = new StackHosts({ config, resources: [], prefix }, new AbortController().signal);
    return work(all).finally(() => all.close());
  }
  const removeTemporaryCluster = (name = NAME) =>
    withHosts((hosts) => removal.removeTemporaryCluster(hosts, name));

  let before: string[];
  beforeEach(async () => {
    await operator.up(LASTING);
    before = files();
  });

  guardTest("is removed without its state, and no other stack is", async () => {
    await newStack("dev-2")[1].up(site());
    for (const path of ["microvms/dev-2-a/other.img", "state/backups/dev-2/one"]) put(path);
    await expect(removeTemporaryCluster({ ...NAME, stack: "lab" })).rejects.toThrow(
      "not created as a temporary cluster",
    );
    expect(await removeTemporaryCluster({ ...NAME, project: "mode" })).toEqual([]);
    expect(await removeTemporaryCluster()).toMatchObject([{ host: "hv1", hasLease: true }]);
    expect(files()).toEqual(before);
  });

  guardTest("inherits nothing from an earlier one", async () => {
    await newStack("dev-2")[1].up(site());
    put("microvms/dev-2-a/etc/secret");
    const [fresh, holder] = newStack("dev-2");
    const purge = (hosts: StackHosts) =>
      removal.purgeTemporaryCluster(
        terminal,
        hosts,
        { resources: [], prefix },
        { confirm: "dev-2" },
      );
    await followRemedy(holder, {
      refused: site(),
      says: ["of an earlier temporary cluster", "pulumi-microvm purge dev-2 --stack dev-2"],
      steps: [() => withHosts(purge), site()],
    });
    expect(has("microvms/dev-2-a/etc/secret")).toBe(false);
    await fresh.destroy();
    expect(files()).toEqual(before);
  });

  guardTest("takes over no directory, no backup and no lasting stack", async () => {
    await expect(operator.up(site())).rejects.toThrow("was created as a permanent stack");
    expect(await newStack("lab")[1].refusal(site())).toMatch("not created as a temporary cluster");
    const paths = ["microvms/dev-2-a/etc", "state/backups/dev-2/one"];
    paths.forEach(put);
    await followRemedy(newStack("dev-2")[1], {
      refused: site(),
      says: [/exist already: \S+\/dev-2-a, \S+\/backups\/dev-2/, "delete it on the host"],
      steps: [...paths.map(remove), { ...site(), vm: null }],
    });
  });

  guardTest("leaves the reserve, and is named to a stack that needs its memory", async () => {
    const total = Number(/MemTotal: *(\d+)/.exec(fs.readFileSync("/proc/meminfo", "utf8"))?.[1]);
    const most = Math.floor(total / 1024) - 10;
    const holder = newStack("dev-2")[1];
    const lease = 'held by "$(id)\t"urn":"x" until noon';
    const large = (more: WireMap): Site => ({ ...site(more, most), vm: null });
    await followRemedy(holder, {
      refused: large({}),
      says: ["this site reserves", "set a lower `reserve`"],
      steps: [large({ reserveMiB: 10, lease })],
    });
    await holder.expectEmptyPreview(large({ reserveMiB: 10 }));
    await holder.up(large({ reserveMiB: 9 }));
    const wanting = (memoryMiB: number): Site => ({
      hypervisor: {
        shared: true,
        checks: { ...OFF, memory: "require" },
        wants: [{ name: "kc1", memoryMiB }],
      },
    });
    // The reserve of the copy binds no other stack.
    await operator.up(wanting(10));
    await followRemedy(operator, {
      refused: wanting(11),
      says: [
        `dev-2 of project model (a temporary cluster, ${lease.replace("\t", " ")})`,
        "copy down HOLDER",
      ],
      steps: [removeTemporaryCluster, wanting(11)],
    });
  });

  const ERASE = {
    ...{ stack: recordUrnPrefix(prefix), claim: sharedTenancyName(prefix), copy: "yes" },
    ...{ vms: "dev-2-a", clusters: "dev-2", spared: "" },
  };

  soakTest("is not erased while an operation of a killed up runs", async () => {
    await newStack("dev-2")[1].up({ ...site(), vm: null });
    put("run/operations/late/running");
    box.write("run/operations/late/owner", ERASE.stack);
    const late = spawn("flock", [box.path("run/operations/late/running"), "-c", "echo; cat"]);
    await once(late.stdout, "data");
    const { output } = box.run("stack-erase", ERASE);
    late.stdin.end();
    expect(output).toMatch(/fail deadline.*an earlier operation of this stack/);
    await removeTemporaryCluster();
    remove("run/operations/op")();
    expect(files()).toEqual(before);
  });

  guardTest(
    "is erased after a kill at any step of its erasure",
    async () => {
      const holder = newStack("dev-2")[1];
      await holder.up({ ...site(), volumes: { var: {}, old: { onDelete: "trash" } } });
      await holder.up({ ...site(), vm: null });
      put("state/backups/dev-2/one");
      box.save("left");
      const { steps } = box.run("stack-erase", ERASE);
      for (const step of spread(stepsUpTo(steps), 4, SOAK)) {
        box.restore("left");
        expect(box.run("stack-erase", ERASE, step).killed).toBe(true);
        fs.rmSync(box.path("run/operations/op"), { recursive: true, force: true });
        await removeTemporaryCluster();
        expect([step, files()]).toEqual([step, before]);
      }
    },
    600_000,
  );

  soakTest(
    "is erased after a kill at any step of its volume and its VM",
    async () => {
      box.save("lasting");
      for (const pass of [1, 2]) {
        for (let killAt = 1, isKilled = true; isKilled; killAt += 1) {
          box.restore("lasting");
          Object.assign(host, { pass, killAt });
          isKilled = await newStack("dev-2")[1]
            .up(site())
            .then(() => false, Boolean);
          await removeTemporaryCluster();
          expect([pass, killAt, files()]).toEqual([pass, killAt, before]);
        }
      }
    },
    1_800_000,
  );
});
