/** Writes the admission policies that we own, and their bindings. */
import { isConflict } from "./failure";
import type { KubeRestClient } from "./objectClient";
import { patchObject } from "./volumes";

const ADMISSION_API = "/apis/admissionregistration.k8s.io/v1";
export const POLICIES_API = `${ADMISSION_API}/validatingadmissionpolicies`;
export const POLICY_BINDINGS_API = `${ADMISSION_API}/validatingadmissionpolicybindings`;

/** Creates the policy or the binding, or patches its spec if it exists. */
export async function writeAdmissionObject(
  objects: KubeRestClient,
  api: typeof POLICIES_API | typeof POLICY_BINDINGS_API,
  name: string,
  spec: object,
): Promise<void> {
  try {
    await objects.create(api, { metadata: { name }, spec });
  } catch (error) {
    if (!isConflict(error)) throw error;
    await patchObject(objects, `${api}/${name}`, { spec });
  }
}
