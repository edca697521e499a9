/** Lets the readers of one report share their lists, so that the API sends each only once. */
import { getOrCreate } from "../../contract/collections";
import type { KubeObject, ObjectApi } from "./objectClient";

/** The result never sees a later change of a list. Do not use it to wait for one. */
export function withSharedLists(objects: ObjectApi): ObjectApi {
  const lists = new Map<string, Promise<KubeObject[]>>();
  return {
    list: (path, query) =>
      getOrCreate(lists, JSON.stringify([path, query]), () => objects.list(path, query)),
    listMetadata: (path, query) => objects.listMetadata(path, query),
    get: (path) => objects.get(path),
    patch: (path, body) => objects.patch(path, body),
  };
}
