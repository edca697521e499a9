/** What a preview reports as a change, and what as drift. */
import { END, build, plain, planOf, refresh, secret, step, urnOf } from "./eventLog";

test("a changed protect is an update, also if nothing else changes", () => {
  const volume = { vm: "kw1", name: "var", host: "hv1" };
  const { model } = build([
    refresh("Volume", "kw1-var", { oldOutputs: { a: 1 }, newOutputs: { a: 2 } }),
    step("Volume", "kw1-var", { op: "same", old: volume, new: volume, protect: [true, false] }),
    END,
  ]);
  expect(model.counts).toMatchObject({ update: 1, same: 0 });
  expect(model.unchanged).toEqual([]);
  expect(model.changes).toMatchObject([
    { op: "update", paths: [{ path: "protect", before: "true", after: "false" }] },
  ]);
  expect(model.volumes).toMatchObject([{ text: "protect changes from true to false" }]);
  // The engine does not call the provider for it.
  expect(model.drift).toMatchObject([{ path: "a", isRepaired: false }]);
});

describe("another provider", () => {
  const RECORD = "Dns$dns:index:Record";
  /** The last `up` applied `was`, the name server has `live`, and the program has `now`. */
  const events = (was: string, live: string, now: string): object[] => [
    refresh(RECORD, "www", { old: { ip: was }, new: { ip: live } }),
    step(RECORD, "www", { old: { ip: live }, new: { ip: now }, diff: { ip: "output" } }),
    END,
  ];

  test("reports a changed input as a change of the real object: it is intended", () => {
    const { model, hash } = build(events(".10", ".10", ".20"));
    expect(model.drift).toEqual([]);
    expect(model.changes).toMatchObject([
      { paths: [{ path: "ip", isIntended: true, before: ".10", after: ".20" }] },
    ]);
    expect(hash?.hash).not.toBe(build(events(".10", ".10", ".66")).hash?.hash);
  });

  test("puts back what was changed by hand: it is drift", () => {
    const { model, hash } = build(events(".10", ".99", ".10"));
    expect(model.drift).toMatchObject([{ path: "ip", recorded: ".10", observed: ".99" }]);
    expect(hash?.entries).toEqual({});
  });

  test("does both: the hash covers the intended value, whatever was there", () => {
    const { model, hash } = build(events(".10", ".99", ".20"));
    expect(model.drift).toMatchObject([{ path: "ip", recorded: ".10", observed: ".99" }]);
    expect(hash?.hash).toBe(build(events(".10", ".10", ".20")).hash?.hash);
  });

  test("names no path: the hash covers all inputs, and the report shows what differs", () => {
    const unnamed = (b: number): object => step(RECORD, "www", { old: { a: 1 }, new: { a: 1, b } });
    const { model, hash } = build([unnamed(1), END]);
    expect(model.changes).toMatchObject([{ paths: [{ path: "b", before: "", after: "1" }] }]);
    expect(Object.keys(hash?.entries ?? {})).toHaveLength(1);
    expect(hash?.hash).not.toBe(build([unnamed(2), END]).hash?.hash);
  });

  test("has an input with a secret: the hash covers it, and drift of it shows no value", () => {
    const SECRET = "Site$kubernetes:core/v1:Secret";
    const data = { data: secret() };
    const diff = { "data.token": "output" } as const;
    const hashWith = (value: string): string | undefined => {
      const plan = planOf({ [urnOf(SECRET, "s")]: { data: plain({ token: value }) } });
      const update = step(SECRET, "s", { old: data, new: data, diff });
      return build([update, END], { plan }, "key").hash?.hash;
    };
    expect(hashWith("one")).not.toBe(hashWith("two"));
    const drifted = refresh(SECRET, "s", { old: data, new: data, diff });
    expect(build([drifted, END], {}, "key").model.drift).toMatchObject([
      { path: "data.token", recorded: "[secret]", observed: "[secret]" },
    ]);
  });
});

test("deletions on a host with forget: true only leave the state, and no data is lost", () => {
  const provider = (forget: boolean): object => {
    const inputs = { hosts: JSON.stringify({ hv3: { forget, renamedFrom: "hv2" }, hv1: {} }) };
    return step("Site$pulumi:providers:microvm", "site", { op: "same", old: inputs, new: inputs });
  };
  const removed = (type: string, host: string): object => {
    const old = { name: "kw2", vm: "kw2", host, image: "/i", onDelete: "delete" };
    return step(type, `${host}-${type}`, { op: "delete", old, new: null });
  };
  const events = [removed("Volume", "hv1"), removed("Volume", "hv2"), removed("MicroVm", "hv2")];
  const { model, hash } = build([provider(true), ...events, END]);
  const fate = "it leaves the state; the host is not contacted";
  expect(model.deletions).toEqual([
    {
      resource: "Volume hv1-Volume",
      fate: "the image /i is deleted with its data",
      losesData: true,
    },
    { resource: "Volume hv2-Volume", fate, losesData: false },
    { resource: "MicroVm hv2-MicroVm", fate, losesData: false },
  ]);
  expect(model.volumes.map(({ losesData }) => losesData)).toEqual([true, false]);
  expect(model.machines).toMatchObject([{ name: "kw2", effect: "remove", reason: fate }]);
  expect(hash?.hash).not.toBe(build([provider(false), ...events, END]).hash?.hash);
});
