import * as fc from "fast-check";
import { renameUrn, urnWithoutParents } from "../../../src/base/urn";
import {
  makeOwnershipRecord,
  ownershipRecordPrefix,
  checkOwnership,
} from "../../../src/base/ownership";

const urn = "urn:pulumi:lab::pulumi-microvm::microvm:index:MicroVm::kc1";

describe("ownership", () => {
  test("that we wrote is ours, with any content", () => {
    fc.assert(
      fc.property(fc.string(), fc.boolean(), (restart, running) => {
        expect(checkOwnership(makeOwnershipRecord(urn, { running, restart }), { urn })).toBe(
          "owned",
        );
        expect(checkOwnership(`${ownershipRecordPrefix(urn, { restart })}ready"}`, { urn })).toBe(
          "owned",
        );
        expect(
          checkOwnership(`${ownershipRecordPrefix(urn, { restart })}ready","bytes":8}`, { urn }),
        ).toBe("owned");
      }),
    );
  });

  test("that was edited is detected, and another owner is named", () => {
    const record = makeOwnershipRecord(urn, { running: true, restart: "" });
    expect(checkOwnership(record.replace("true", "false"), { urn })).toBe("altered");
    expect(checkOwnership(record, { urn: urn.replace("lab", "prod") })).toBe(`owned by ${urn}`);
    expect(checkOwnership(undefined, { urn })).toBe("missing");
    expect(checkOwnership("{", { urn })).toBe("altered");
    expect(checkOwnership("null", { urn })).toBe("altered");
  });

  test("with the former name is ours, and must be written again", () => {
    const formerUrn = renameUrn(urn, "kc0");
    expect(formerUrn).toBe("urn:pulumi:lab::pulumi-microvm::microvm:index:MicroVm::kc0");
    const record = makeOwnershipRecord(formerUrn, { restart: "" });
    expect(checkOwnership(record, { urn, formerUrn })).toBe("renamed");
    expect(checkOwnership(record, { urn })).toBe(`owned by ${formerUrn}`);
    const others = { urn: urn.replace("lab", "prod"), formerUrn: formerUrn.replace("lab", "prod") };
    expect(checkOwnership(record, others)).toBe(`owned by ${formerUrn}`);
    expect(checkOwnership(makeOwnershipRecord(urn, {}), { urn, formerUrn })).toBe("owned");
  });

  test("stays ours under another parent, but not as another type", () => {
    const below = (parent: string, one = urn): string =>
      one.replace("::microvm:", () => `::${parent}$microvm:`);
    const moved = below("own:index:Team$pulumi-microvm:components:MicroVm");
    const record = makeOwnershipRecord(below("pulumi-microvm:components:MicroVm"), { restart: "" });
    for (const one of [urn, moved]) expect(checkOwnership(record, { urn: one })).toBe("owned");
    const formerUrn = below("own:index:Team", renameUrn(urn, "kc0"));
    const renamed = makeOwnershipRecord(renameUrn(urn, "kc0"), {});
    expect(checkOwnership(renamed, { urn: moved, formerUrn })).toBe("renamed");
    expect(checkOwnership(record, { urn: urn.replace("MicroVm", "K0sNode") })).toMatch(
      /^owned by /,
    );
    const odd = renameUrn(urn, "a$b");
    expect(urnWithoutParents(below("own:index:Team", odd))).toBe(odd);
  });

  test("is one line, with any content", () => {
    expect(makeOwnershipRecord(urn, { restart: "a\nb" })).not.toContain("\n");
  });
});
