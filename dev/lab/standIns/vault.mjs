/**
 * `node vault.mjs PORT`: answers like Vault's transit engine, for Pulumi's secrets provider
 * `hashivault://`. Pulumi gives it the key of a stack, and encrypts the secrets itself. It returns
 * that key as it is, so it protects nothing.
 */
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

const PREFIX = "vault:v1:";

createServer(async (request, response) => {
  const { plaintext, ciphertext } = await json(request).catch(() => ({}));
  const data = request.url?.includes("/encrypt/")
    ? { ciphertext: `${PREFIX}${plaintext}` }
    : { plaintext: ciphertext?.slice(PREFIX.length) };
  response.writeHead(200, { "content-type": "application/json" });
  response.end(JSON.stringify({ data }));
}).listen(Number(process.argv[2]), "127.0.0.1");
