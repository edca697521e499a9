/** The paths of pods in the API. */

export const podsApiPath = (namespace: string): string => `/api/v1/namespaces/${namespace}/pods`;

export const podApiPath = ({
  metadata,
}: {
  metadata: { namespace: string; name: string };
}): string => `${podsApiPath(metadata.namespace)}/${metadata.name}`;
