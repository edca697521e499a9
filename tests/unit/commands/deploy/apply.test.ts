/** `apply`: what was reviewed is applied, and nothing else. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { NOTICES_FILE_ENV } from "../../../../src/contract/notices";
import { END, logOf, said, step, urnOf } from "../plan/eventLog";
import { KEY, forge, place, pulumiPreviews, run, ups, useStandIns, vm } from "../../cli/standIns";
import type { Result } from "../../cli/standIns";

useStandIns();

describe("apply", () => {
  beforeEach(() => writeFileSync(place("outputs"), '{"deployment":{}}'));

  const review = (): Promise<Result> => run("preview", "--comment", "--pull-request", "7");

  test("runs up if the plan is the reviewed one", async () => {
    await review();
    expect((await run("-s", "prod", "apply")).code).toBe(0);
    expect(ups()).toEqual([
      expect.stringMatching(/^up --yes --skip-preview --suppress-outputs .* --stack=prod$/),
    ]);
  });

  test("ends with the cause if the up fails", async () => {
    await review();
    const text = "1 error occurred:\n\t* no space";
    const events = logOf(said("error", text, urnOf("MicroVm", "kw1")), END);
    writeFileSync(place("failed-up"), events);
    const { code, out } = await run("apply");
    expect(code).toBe(1);
    expect(out).toMatch(/\nfailed MicroVm kw1: no space$/);
  });

  test("ends with code 4 if the up refuses a loss that the plan did not show", async () => {
    await review();
    const notice = { kind: "failure", urn: "", host: "", cause: "unconfirmed", what: "kw1 stays" };
    const report = `echo '${JSON.stringify(notice)}' >"$${NOTICES_FILE_ENV}"`;
    writeFileSync(place("before"), `[ $1 != up ] || ${report}`);
    writeFileSync(place("failed-up"), logOf(said("error", "kw1 stays"), END));
    expect((await run("apply")).code).toBe(4);
    expect(ups()).toHaveLength(1);
  });

  test("stops if it is another one, and says what changed", async () => {
    await review();
    const volume = step("Volume", "kw1-var", { op: "delete", old: { vm: "kw1" }, new: null });
    pulumiPreviews([vm(2), volume, END]);
    const { code, out } = await run("apply");
    expect(code).toBe(4);
    expect(out).toContain("The plan differs from the one of pull request 7: nothing was changed.");
    expect(out).toContain("changed since: MicroVm kw1");
    expect(out).toContain("not reviewed: Volume kw1-var");
    expect(out).toContain("--stack=prod apply --hash HASH");
    expect(ups()).toEqual([]);
  });

  test("stops if another run has changed the stack since the preview began", async () => {
    await review();
    writeFileSync(place("meanwhile"), '{"deployment":{"resources":[]}}');
    const { failure } = await run("apply");
    expect(failure).toMatchObject({ exitCode: 4, remedy: "Run `pulumi-microvm apply` again." });
    expect(ups()).toEqual([]);
    expect((await run("apply")).code).toBe(0);
    expect(ups()).toHaveLength(1);
  });

  test("refuses a repeated run if its branch has newer commits", async () => {
    await review();
    forge().heads["main"] = "newer";
    Object.assign(process.env, { GITHUB_REF: "refs/heads/main", GITHUB_RUN_ATTEMPT: "2" });
    const { failure } = await run("apply");
    expect(failure).toMatchObject({ exitCode: 4 });
    expect(String(failure)).toContain("main has newer commits than merged");
    // Its `up` could still undo newer stack outputs.
    pulumiPreviews([step("MicroVm", "kw1", { op: "same" }), END]);
    expect((await run("apply")).failure).toMatchObject({ exitCode: 4 });
    pulumiPreviews([vm(1), END]);
    expect(ups()).toEqual([]);
    forge().heads["main"] = "merged";
    expect((await run("apply")).code).toBe(0);
    expect(ups()).toHaveLength(1);
  });

  // Some runners of Gitea do not set the number.
  test.each(["1", ""])("applies a merge in its first run; attempt: %j", async (attempt) => {
    await review();
    forge().heads["main"] = "newer";
    Object.assign(process.env, { GITHUB_REF: "refs/heads/main", GITHUB_RUN_ATTEMPT: attempt });
    expect((await run("apply")).code).toBe(0);
    expect(ups()).toHaveLength(1);
  });

  test("names what is no longer planned", async () => {
    pulumiPreviews([vm(1), step("Volume", "v", { op: "create" }), END]);
    await review();
    pulumiPreviews([vm(1), step("Volume", "v", { op: "same" }), END]);
    const { code, out } = await run("apply");
    expect(code).toBe(4);
    expect(out).toContain("no longer planned: Volume v");
  });

  test("counts reviewed changes whose resources are no longer known", async () => {
    pulumiPreviews([vm(1), step("Volume", "v", { op: "create" }), END]);
    await review();
    pulumiPreviews([vm(1), END]);
    const { code, out } = await run("apply");
    expect(code).toBe(4);
    expect(out).toContain("no longer planned: 1 of the changes in the comment, for resources that");
  });

  function previewLosesClaim(isErased: boolean): void {
    const loss = { name: "shop/data", uid: "1", volume: "pvc-1", isErased, node: "kw1" };
    const notice = JSON.stringify({ kind: "claimLoss", urn: urnOf("MicroVm", "kw1"), loss });
    writeFileSync(place("before"), `[ $1 != preview ] || echo '${notice}' >"$${NOTICES_FILE_ENV}"`);
  }

  test("names a PVC that was deleted after the review", async () => {
    await review();
    previewLosesClaim(true);
    const { code, out } = await run("apply");
    expect(code).toBe(4);
    expect(out).toContain("not reviewed: the loss of the PVC shop/data");
  });

  test("tells a PVC that has changed, or is no longer lost, from a resource", async () => {
    previewLosesClaim(false);
    await review();
    previewLosesClaim(true);
    expect((await run("apply")).out).toContain("changed since: the loss of the PVC shop/data");
    writeFileSync(place("before"), "");
    const { out } = await run("apply");
    expect(out).toContain("no longer planned: the loss of 1 PVC that the comment names");
    expect(out).not.toContain("neither in the site");
  });

  test.each([
    ["nobody reviewed it", () => Promise.resolve(), /has no comment of this workflow's account/],
    [
      "someone else wrote the comment",
      async () => {
        await review();
        const [comment] = forge().comments;
        if (comment !== undefined) comment.user = { login: "mallory" };
      },
      /has no comment of this workflow's account/,
    ],
    [
      "the comment was made with another key",
      async () => {
        process.env["PULUMI_MICROVM_PLAN_KEY"] = KEY.toUpperCase();
        await review();
        process.env["PULUMI_MICROVM_PLAN_KEY"] = KEY;
      },
      /is not signed with this workflow's key/,
    ],
    [
      "the preview had failed",
      async () => {
        pulumiPreviews([vm(1), said("error", "x", urnOf("MicroVm", "kw1"))], 1);
        await review();
        pulumiPreviews([vm(1), END]);
      },
      /there was no plan to review/,
    ],
    [
      "the preview had failed because it had no secrets",
      async () => {
        delete process.env["PULUMI_MICROVM_PLAN_KEY"];
        pulumiPreviews([vm(1), said("error", "x", urnOf("MicroVm", "kw1"))], 1);
        await review();
        process.env["PULUMI_MICROVM_PLAN_KEY"] = KEY;
        pulumiPreviews([vm(1), END]);
      },
      /there was no plan to review/,
    ],
    [
      "the commit came without a pull request",
      () => {
        process.env["GITHUB_SHA"] = "pushed";
        return Promise.resolve();
      },
      /no merged pull request contains commit/,
    ],
  ])("stops if %s", async (_, prepare, message) => {
    await prepare();
    const { failure } = await run("apply");
    // The preview of a merged pull request cannot run again.
    const remedy: unknown = expect.stringContaining("--hash HASH");
    expect(failure).toMatchObject({ exitCode: 4, remedy });
    expect(String(failure)).toMatch(message);
    expect(ups()).toEqual([]);
  });

  test("stops if the preview fails", async () => {
    await review();
    pulumiPreviews([vm(1), said("error", "x", urnOf("MicroVm", "kw1")), END], 1);
    expect((await run("apply")).code).toBe(3);
    expect(ups()).toEqual([]);
  });

  test("runs up without a review if no resource changes: outputs may be new", async () => {
    pulumiPreviews([step("MicroVm", "kw1", { op: "same" }), END]);
    const { code, out } = await run("apply");
    expect(code).toBe(0);
    expect(out).toContain("There is nothing to review.");
    expect(ups()).toHaveLength(1);
  });

  test("runs up if only protect changes, which the engine reports as no change", async () => {
    pulumiPreviews([step("MicroVm", "kw1", { op: "same", protect: [true, false] }), END]);
    await review();
    const { code, out } = await run("apply");
    expect(out).toContain("Resources: 1 to update");
    expect(code).toBe(0);
    expect(ups()).toHaveLength(1);
  });

  test("takes a hash by hand, but not a short one", async () => {
    await run("preview", "--out", place("out"));
    const text = readFileSync(join(place("out"), "preview.json"), "utf8");
    const [, hash = ""] = /"hash": "([0-9a-f]{64})"/.exec(text) ?? [];
    expect((await run("apply", "--hash", hash.slice(0, 11))).code).toBe(4);
    expect(ups()).toEqual([]);
    expect((await run("apply", "--hash", hash.slice(0, 12))).code).toBe(0);
    expect(ups()).toHaveLength(1);
  });

  test("says that a hash by hand may need the key of the workflow", async () => {
    const { code, out } = await run("apply", "--hash", "0".repeat(12));
    expect(code).toBe(4);
    expect(out).toContain("valid only with the workflow's PULUMI_MICROVM_PLAN_KEY");
  });
});
