/** The generation that a command notes on the volume that it has chosen. */
import type { Writable } from "node:stream";
import { noteChosenVolumes } from "../../../../../src/backups/commands/pvcs/generation";
import {
  CHOSEN_FOR_RECORD,
  VOLUME_GENERATION,
} from "../../../../../src/backups/contract/pvcBackups";
import { VOLUMES, clusterWith } from "../../../clients/apps/objects";
import { BACKUP_MAPS, hoursAgo, settingsMap, snapshotsOf } from "../../rules/bucket";

const LISTED = snapshotsOf({ time: hoursAgo(-99), volume: "former", generation: "4", serial: "9" });

async function note(
  run: (request: unknown, output: Writable) => Promise<unknown>,
  record?: string,
) {
  const { api, objects } = clusterWith({
    [VOLUMES]: [
      { metadata: { name: "former", annotations: { [VOLUME_GENERATION]: "4" } }, spec: {} },
      { metadata: { name: "chosen", annotations: { [CHOSEN_FOR_RECORD]: "first" } }, spec: {} },
    ],
  });
  api.set(`${BACKUP_MAPS}/backups`, settingsMap());
  api.set(`${VOLUMES}/chosen`, {});
  const call = { signal: new AbortController().signal };
  await noteChosenVolumes(
    { objects, agents: { run }, call },
    ["chosen"],
    new Map(record ? [["chosen", record]] : []),
  );
  return api.bodies.filter(Boolean);
}

const noting = (value: string) => [{ metadata: { annotations: { [VOLUME_GENERATION]: value } } }];

test("it is above all backups", async () => {
  const list = (_: unknown, output: Writable) =>
    new Promise((resolve) => output.on("end", resolve).end(JSON.stringify(LISTED)));
  expect(await note(list)).toEqual(noting("10"));
});

test("without the bucket, it is above those of the cluster's volumes", async () => {
  expect(await note(() => Promise.reject(new Error("down")))).toEqual(noting("5"));
});

test("a repeated hand-over keeps it, and a new wait raises it", async () => {
  const down = () => Promise.reject(new Error("down"));
  expect(await note(down, "first")).toEqual([]);
  const annotations = { [VOLUME_GENERATION]: "5", [CHOSEN_FOR_RECORD]: "second" };
  expect(await note(down, "second")).toEqual([{ metadata: { annotations } }]);
});
