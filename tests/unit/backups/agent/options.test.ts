import { readExcludeOptions } from "../../../../src/backups/agent/options";

const read = (text: string) => readExcludeOptions({ "k8up.io/backup-restic-args": text });

test("a PVC can exclude files in each spelling of restic", () => {
  const given = ["--exclude", "/data/*/app.db*", "-e", "tmp", "--iexclude=-x", "--exclude-caches"];
  expect(read(JSON.stringify(given))).toEqual({
    words: ["--exclude=/data/*/app.db*", "--exclude=tmp", "--iexclude=-x", "--exclude-caches"],
  });
  expect(readExcludeOptions({})).toEqual({ words: [] });
});

test.each([
  ['["--password-command", "id"]', "Unknown option '--password-command'"],
  ['["--exclude", "a", "--exclude-file=/etc/k0s/k0stoken"]', "Unknown option '--exclude-file'"],
  ['["/var/lib/k0s"]', "Unexpected argument '/var/lib/k0s'"],
  ['["--exclude"]', "argument missing"],
  ['["--exclude-if-present", "tag:hello"]', "with a header"],
  ["--exclude a", "is not a list of texts in JSON"],
])("%s gives restic nothing, and is a fault", (text, cause) => {
  expect(read(text)).toEqual({ words: [], fault: expect.stringContaining(cause) });
});
