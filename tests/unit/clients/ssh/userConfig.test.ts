/** What `ssh -G` prints is not always valid configuration. */
import { outputOf } from "../../../../src/base/process";
import { effectiveSshSettings } from "../../../../src/clients/ssh/userConfig";

jest.mock("../../../../src/base/process");

test.each([
  // OpenSSH 9.9, for `Compression yes`.
  ["compression UNKNOWN", ["compression yes"]],
  ["compression no", ["compression no"]],
  ["gssapiauthentication UNKNOWN", []],
  ["rekeylimit 0 0", ["rekeylimit 0 0"]],
  ["securitykeyprovider internal", ["securitykeyprovider internal"]],
  ["securitykeyprovider /My Keys/sk.so", ['securitykeyprovider "/My Keys/sk.so"']],
])("%s is passed on as %j", async (printed, options) => {
  jest.mocked(outputOf).mockResolvedValue(`hostname hv1\n${printed}\n`);
  expect((await effectiveSshSettings({ host: "hv1" }))?.options).toEqual(options);
});
