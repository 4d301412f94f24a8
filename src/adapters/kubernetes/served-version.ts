import { decodeExactly, type KubernetesObject } from './decode.ts';
import { fieldAt, listAt } from './exact-json.ts';

/**
 * Decodes an object as the API server shows it in its stored version. Only the extension APIs are
 * stored in a version that is no longer served, so those are converted to v1.
 */
export async function decodeAsServed(value: Uint8Array): Promise<KubernetesObject | undefined> {
  const object = await decodeExactly(value);
  if (!object || !/^api(extensions|registration)\.k8s\.io\/v1beta1$/.test(object.apiVersion))
    return object;
  const served = { ...object, apiVersion: object.apiVersion.replace('v1beta1', 'v1') };
  return object.kind === 'CustomResourceDefinition'
    ? { ...served, spec: definitionInV1(object['spec']) }
    : served;
}

/** v1beta1 has the fields that all versions share only once. */
function definitionInV1(spec: unknown) {
  const versions = listAt(spec, ['versions']).map((version) => {
    const field = (name: string, shared = name) => fieldAt(version, name) ?? fieldAt(spec, shared);
    const columns = field('additionalPrinterColumns');
    return {
      ...Object(version),
      schema: field('schema', 'validation'),
      subresources: field('subresources'),
      selectableFields: field('selectableFields'),
      additionalPrinterColumns: Array.isArray(columns)
        ? columns.map(({ JSONPath: jsonPath, ...column }) => ({ ...column, jsonPath }))
        : undefined,
    };
  });
  const {
    strategy,
    webhookClientConfig: clientConfig,
    conversionReviewVersions,
  } = Object(fieldAt(spec, 'conversion'));
  return {
    ...Object.fromEntries(['group', 'names', 'scope'].map((name) => [name, fieldAt(spec, name)])),
    preserveUnknownFields: fieldAt(spec, 'preserveUnknownFields') || undefined,
    conversion: { strategy, webhook: clientConfig && { clientConfig, conversionReviewVersions } },
    versions,
  };
}
