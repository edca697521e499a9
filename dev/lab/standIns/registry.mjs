// A registry with TLS that serves the files of a directory by their tag or digest. It writes each
// request to `log` there, and answers 429 while `limited` exists.
// Arguments: DIRECTORY ADDRESS PORT
import { createHash } from "node:crypto";
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { createServer } from "node:https";
import { basename } from "node:path";
import process from "node:process";

const [directory, address, port] = process.argv.slice(2);
process.chdir(directory);

function answer(path, response) {
  if (existsSync("limited")) return response.writeHead(429).end();
  if (path === "/v2/") return response.end("{}");
  if (!existsSync(basename(path))) return response.writeHead(404).end();
  const content = readFileSync(basename(path));
  response.writeHead(200, {
    "Content-Type": path.includes("/manifests/")
      ? "application/vnd.oci.image.manifest.v1+json"
      : "application/octet-stream",
    "Content-Length": content.length,
    "Docker-Content-Digest": `sha256:${createHash("sha256").update(content).digest("hex")}`,
  });
  return response.end(content);
}

const keys = { key: readFileSync("key.pem"), cert: readFileSync("certificate.pem") };
createServer(keys, ({ method, url, socket }, response) => {
  const [path] = url.split("?");
  answer(path, response);
  appendFileSync("log", `${socket.remoteAddress} ${response.statusCode} ${method} ${path}\n`);
}).listen(Number(port), address);
