/** Restricts the lists of a client, so that a reader of the whole cluster can read one app. */
import type { ListQuery, ObjectApi } from "../kube/objectClient";

/** `selectors` replace those of each list. */
export const withSelectors = (objects: ObjectApi, selectors: ListQuery): ObjectApi => ({
  list: (path, query) => objects.list(path, { ...query, ...selectors }),
  listMetadata: (path, query) => objects.listMetadata(path, { ...query, ...selectors }),
  get: (path) => objects.get(path),
  patch: (path, body) => objects.patch(path, body),
});

export const inNamespace = (objects: ObjectApi, namespace: string): ObjectApi =>
  withSelectors(objects, { fieldSelector: `metadata.namespace=${namespace}` });

export const withName = (objects: ObjectApi, namespace: string, name: string): ObjectApi =>
  withSelectors(objects, {
    fieldSelector: `metadata.namespace=${namespace},metadata.name=${name}`,
  });
