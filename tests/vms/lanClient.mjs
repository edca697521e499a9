// A client outside the cluster: `node lanClient.mjs ADDRESS PORT [forget]`. It opens a new
// connection four times a second until its standard input ends. For each call it prints when the
// call began and ended, in milliseconds, and the status, which is 0 for a failure.
// With `forget`, it asks for the MAC twice a second, like a machine that calls for the first time.
import { execFile } from "node:child_process";
import { get } from "node:http";
import process from "node:process";
import { clearInterval, setInterval } from "node:timers";

const [host, port, mode] = process.argv.slice(2);
const CALL_MS = 250;
const FORGET_MS = 500;
const LIMIT_MS = 5000;

function call() {
  const began = Date.now();
  const end = (status) => process.stdout.write(`${began} ${Date.now()} ${status}\n`);
  const signal = globalThis.AbortSignal.timeout(LIMIT_MS);
  get({ host, port, agent: false, signal }, (answer) => {
    answer.resume();
    end(answer.statusCode);
  }).on("error", () => end(0));
}

// An entry that is being resolved stays, because its waiting packets would be lost.
function forget() {
  const states = ["reachable", "stale", "delay", "probe"].flatMap((state) => ["nud", state]);
  execFile("ip", ["neighbour", "flush", "to", host, ...states], () => undefined);
}

const timers = [setInterval(call, CALL_MS)];
if (mode === "forget") timers.push(setInterval(forget, FORGET_MS));
process.stdin.resume().on("end", () => timers.forEach((timer) => clearInterval(timer)));
