/** Data of any size beside the result of a script, over a real SSH connection. */
import { PassThrough, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import type { HostPool } from "../../../../src/provider/lifecycle/pool";
import { keyPair, startScriptedHost } from "../../../grpc/scriptedHost";
import type { ScriptedHost } from "../../../grpc/scriptedHost";
import { poolOf } from "../context";

const operator = keyPair();
const call = {
  urn: "",
  status: () => undefined,
  deadline: Date.now() + 60_000,
  signal: new AbortController().signal,
};
/** More than SSH and the streams buffer. */
const BIG = Buffer.alloc(9 * 1024 * 1024, "backup ");

let host: ScriptedHost;
let pool: HostPool;
beforeEach(async () => {
  host = await startScriptedHost(operator.publicKey);
  pool = poolOf(host, operator.privateKey);
});
afterEach(async () => {
  pool.close();
  await host.stop();
});

const transfer = (data: { input?: Readable; output?: Writable }): Promise<string[]> =>
  pool.get("h").transfer(call, "data", {}, data);

test("what a script gives arrives whole, without a greeting or its result", async () => {
  host.onExec = ({ channel, nonce }) => {
    channel.stderr.write(`size\t${BIG.length}\n${nonce} done\n`);
    channel.write(`Welcome\n${nonce}`);
    channel.write(" begin\n");
    channel.write(BIG, () => {
      channel.exit(0);
      channel.end();
    });
  };
  const output = new PassThrough();
  const [lines, data] = await Promise.all([transfer({ output }), buffer(output)]);
  expect(lines).toEqual([`size\t${BIG.length}`]);
  expect(data.equals(BIG)).toBe(true);
});

test("what a login shell prints before a script is not part of its result", async () => {
  host.onExec = ({ channel, nonce }) => {
    channel.write(Buffer.from("size\t1\nGr\xfc\xdfe", "latin1"));
    channel.write(`\n${nonce} begin\nsize\t2\n${nonce} done\n`);
    channel.exit(0);
    channel.end();
  };
  expect(await pool.get("h").ask(call, "image", {})).toEqual(["size\t2"]);
});

test("what a script takes follows its parameters", async () => {
  let taken = "";
  host.onExec = (exec) => {
    taken = exec.stdin.slice(exec.stdin.indexOf("\n\n", exec.stdin.indexOf("nonce=")) + 2);
    exec.answer([`${exec.nonce} done`], 0);
  };
  await transfer({ input: Readable.from([BIG, Buffer.from("end")]) });
  expect(taken).toBe(`${BIG.toString()}end`);
});

test("a source that breaks is an error, and the script gets no end of its data", async () => {
  let hasEnded = false;
  host.onExec = () => (hasEnded = true);
  const broken = new PassThrough();
  broken.write("the first half");
  const transferred = transfer({ input: broken });
  setImmediate(() => broken.destroy(new Error("age failed")));
  await expect(transferred).rejects.toThrow("h: the data was cut off: age failed");
  expect(hasEnded).toBe(false);
});

test("a target that is full is an error", async () => {
  host.onExec = ({ channel, nonce }) => void channel.write(`\n${nonce} begin\n${BIG.toString()}`);
  const output = new Writable({
    write: (_chunk, _encoding, written) => written(new Error("no space left")),
  });
  await expect(transfer({ output })).rejects.toThrow("h: the data was cut off: no space left");
});

test("a target whose last write fails after the script has ended is an error", async () => {
  host.onExec = ({ channel, nonce }) => {
    channel.stderr.write(`${nonce} done\n`);
    channel.write(`\n${nonce} begin\nthe end`, () => {
      channel.exit(0);
      channel.end();
    });
  };
  const output = new Writable({
    write: (_chunk, _encoding, written) => {
      setTimeout(() => written(new Error("no space left")), 300);
    },
  });
  await expect(transfer({ output })).rejects.toThrow("h: the data was cut off: no space left");
});
