/** Each stack has its own repository for the backups of claims. */
import { writeFileSync } from "node:fs";
import { stackRepository } from "../../../src/site/stack";
import { place, useStandIns } from "../cli/standIns";

useStandIns();

test("the addresses of the repositories are those that earlier releases have used", () => {
  writeFileSync(place("Pulumi.yaml"), "name: site\n");
  const bucket = "s3:https://s3.example.org/b/";
  const prod = { file: "prod.yaml", project: place("") };
  expect(stackRepository(bucket, prod, "9F:86")).toBe(`${bucket}site.prod`);
  const copy = { ...prod, stack: "dev-2", copy: { of: "dev", number: 2 } };
  const fingerprint = "9F:86:D0:81:88:4C:7D:65:9A";
  expect(stackRepository(bucket, copy, fingerprint)).toBe(`${bucket}site.dev-2.9f86d081884c7d65`);
});
