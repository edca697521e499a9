/** Which resources count as those of the user. */
import { isUserResourceUrn } from "../../../src/base/urn";

const SITE = "pulumi-microvm:components:Site$";

test.each([
  ["kubernetes:apps/v1:Deployment::web", true],
  [`${SITE}kubernetes:apps/v1:Deployment::web`, true],
  [`${SITE}pulumi-microvm:components:MicroVm$dns:index:Record::web`, true],
  [`${SITE}pulumi-microvm:components:GitOps$kubernetes:core/v1:Secret::flux`, false],
  [`${SITE}kubernetes:core/v1:Namespace::api-probe`, false],
  [`${SITE}pulumi:providers:kubernetes::gitops`, false],
  ["microvm:index:MicroVm::web", false],
])("%s is a resource of the user: %s", (end, expected) => {
  expect(isUserResourceUrn(`urn:pulumi:prod::site::${end}`)).toBe(expected);
});
