/**
 * The start-up files of a login shell can print text before a script begins. So each script first
 * prints a marker, and everything up to it is dropped.
 */
import type { Readable, Writable } from "node:stream";

const markerOf = (nonce: string): string => `\n${nonce} begin\n`;

/** The script with the command that prints the marker. `nonce`: letters and digits. */
export function withBeginMarker(script: string, nonce: string): string {
  return `printf '\\n%s begin\\n' ${nonce}\n${script}`;
}

/** The output after the marker. Without a marker, the script has not run: then all output. */
export function stripGreeting(output: Buffer, nonce: string): Buffer {
  const marker = markerOf(nonce);
  const at = output.indexOf(marker);
  return at < 0 ? output : output.subarray(at + marker.length);
}

/** Pipes the data that follows the marker. */
export function pipeAfterShellGreeting(source: Readable, target: Writable, nonce: string): void {
  const marker = markerOf(nonce);
  let text = Buffer.alloc(0);
  const see = (chunk: Buffer): void => {
    text = Buffer.concat([text.subarray(-marker.length), chunk]);
    if (!text.includes(marker)) return;
    source.removeListener("data", see);
    target.write(stripGreeting(text, nonce));
    source.pipe(target);
  };
  source.on("data", see);
}
