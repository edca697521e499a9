/**
 * Checks the behavior of Gitea on which the provider, the lab and the tests rely: commands,
 * settings, the API, and Git over HTTP. The same checks run against the stand-in of the unit tests
 * and against the real Gitea.
 */
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { GiteaProgram } from "../../gitea/program";
import { GiteaStandIn } from "../../gitea/server";
import { ensureAddOn } from "../../kubernetes/ensure";
import type { RunRecord } from "../record";
import { matches, same } from "../report";
import type { Report } from "../report";
import { Client, succeeded } from "./client";
import { REPOSITORY, serving } from "./serving";

export interface GiteaOptions {
  /** Default: the Gitea that the lab downloads or builds. */
  binary?: string;
}

const ACCOUNT = { user: "gitops", password: "contract-password" };

export async function giteaSuite(
  report: Report,
  record: RunRecord,
  { binary }: GiteaOptions,
): Promise<void> {
  await serverOfTests(report, join(record.directory, "tests"));
  const path = binary ?? join(await ensureAddOn("gitea"), "gitea");
  const directory = join(record.directory, "program");
  const place = { directory, process: (pid: number) => record.addProcess(pid) };
  const program = await GiteaProgram.prepare(path, place);
  const client = new Client(program.url, ACCOUNT);
  const protect = async (repository: string, branch: string): Promise<void> => {
    const rule = { rule_name: branch, enable_push: false };
    same(await client.status("POST", `repos/${repository}/branch_protections`, rule), 201);
  };
  try {
    await commands(report, program);
    await report.step("program: web serves, and says when it is ready", () => program.start());
    await serving(report, {
      title: "program",
      client,
      directory: join(record.directory, "copies"),
      protect,
    });
    await report.check("program: has its users and repositories after a crash", async () => {
      const before = await client.heads(REPOSITORY);
      await program.stop();
      await program.start();
      same(await client.heads(REPOSITORY), before);
    });
  } finally {
    await program.stop();
  }
}

async function serverOfTests(report: Report, directory: string): Promise<void> {
  const repositories = join(directory, "repositories");
  mkdirSync(repositories, { recursive: true });
  const users = { [ACCOUNT.user]: ACCOUNT.password };
  const server = new GiteaStandIn({ directory: repositories, users });
  const client = new Client(`http://127.0.0.1:${await server.listen()}`, ACCOUNT);
  const protect = (repository: string, branch: string): void => server.protect(repository, branch);
  try {
    await serving(report, { title: "server of the tests", client, directory, protect });
  } finally {
    await server.close();
  }
}

/** The commands in the order in which lab/k0s/gitea.go runs them. */
async function commands(report: Report, program: GiteaProgram): Promise<void> {
  const former = { ...ACCOUNT, password: "former-password" };
  const change = (password: string) =>
    program.attempt(
      "admin",
      "user",
      "change-password",
      "--username",
      ACCOUNT.user,
      "--password",
      password,
      "--must-change-password=false",
    );
  await report.step("program: migrate, also a second time", async () => {
    succeeded(await program.attempt("migrate"));
    succeeded(await program.attempt("migrate"));
  });
  await report.step("program: admin user create", async () => {
    succeeded(await program.createAdministrator(former));
  });
  await report.check("program: its last line says that the user exists", async () => {
    const { code, stderr } = await program.createAdministrator(ACCOUNT);
    same(code, 1, "exit code");
    matches(stderr, /already exists.*\n$/);
  });
  await report.check("program: change-password requires 8 characters", async () => {
    const { code, stderr } = await change("1234567");
    same(code, 1, "exit code");
    matches(stderr, /at least 8 characters/);
  });
  await report.step("program: admin user change-password", async () => {
    succeeded(await change(ACCOUNT.password));
  });
}
