import { isDestroyCommand } from "../../../../src/provider/lifecycle/engineCommand";

// As `ps` prints them, without the quotes around a message or a directory.
test.each([
  ["pulumi destroy --yes", true],
  ["/opt/my tools/pulumi down", true],
  ["pulumi --stack up dn", true],
  ["pulumi -C /home/ops/set up destroy", true],
  ["pulumi destroy -m clean up", true],
  ["pulumi up -m scale down", false],
  ["pulumi refresh --message before the destroy", false],
  ["pulumi --stack down preview", false],
  ["", false],
])("%j is a destroy: %s", (line, expected) => {
  expect(isDestroyCommand(line.split(" "))).toBe(expected);
});
