/** The agent's login to the API. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { z } from "zod";
import { findProgram } from "../../../../src/base/programs";
import { loginAsKubelet } from "../../../../src/backups/agent/worker";
import { testIf } from "../../../machine";

const hasIpv6 = Object.values(networkInterfaces())
  .flat()
  .some((one) => one?.address === "::1");

testIf(hasIpv6 && findProgram("openssl") !== undefined)(
  "it accepts the certificate of k0s at https://[::1]",
  async () => {
    const directory = mkdtempSync(join(tmpdir(), "login-"));
    const at = (name: string): string => join(directory, name);
    const words =
      "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN=api " +
      "-addext subjectAltName=DNS:localhost,IP:::1 -keyout key -out crt";
    execFileSync("openssl", words.split(" "), { cwd: directory, stdio: "pipe" });
    const identity = { key: readFileSync(at("key")), cert: readFileSync(at("crt")) };
    const server = createServer(identity, (_, response) => response.end("answer"));
    try {
      await once(server.listen(0, "::1"), "listening");
      const { port } = z.object({ port: z.number() }).parse(server.address());
      const cluster = { server: `https://[::1]:${port}`, "certificate-authority": at("crt") };
      const user = { "client-certificate": at("crt"), "client-key": at("key") };
      writeFileSync(at("config"), JSON.stringify({ clusters: [{ cluster }], users: [{ user }] }));
      const limits = { deadline: 0, signal: new AbortController().signal };
      const answer = await loginAsKubelet(at("config")).request(limits, {
        method: "GET",
        path: "/",
      });
      expect(answer.body).toBe("answer");
    } finally {
      server.close();
      rmSync(directory, { recursive: true });
    }
  },
);
