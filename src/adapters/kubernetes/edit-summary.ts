import { decodeKubernetesValue } from './decode.ts';
import { changesBetween, type FieldChange, fieldName, lastApplied } from './field-changes.ts';
import { undoRules } from './undo-rules.ts';
import { essenceOf } from './value-content.ts';

/** What a list may say about a changed field. */
export interface EditedField {
  /** Such as `spec.replicas`. */
  readonly path: string;
  /** The end of the path, such as `replicas` or `data.mode`. */
  readonly name: string;
  /** The old and the new value. Undefined if they are not simple, or may be secret. */
  readonly values: readonly [from: string, to: string] | undefined;
  /** True if the edit removed it, or set it to zero or false. */
  readonly isCleared: boolean;
}

/** The names in these maps mean little without that of the map. */
const maps = ['data', 'binaryData', 'labels', 'annotations', 'selector', 'limits', 'requests'];
/** These differ between any two objects. */
const identity = ['metadata.uid', 'metadata.creationTimestamp'];

/** Lists the fields that differ, those of the metadata last. Empty if a value cannot be decoded. */
export async function summarizeEdit(
  before: Uint8Array,
  after: Uint8Array,
): Promise<readonly EditedField[]> {
  const [from, to] = [await decodeKubernetesValue(before), await decodeKubernetesValue(after)];
  if (from.kind !== 'object' || to.kind !== 'object') return [];
  const isSecret = from.object.kind === 'Secret' || to.object.kind === 'Secret';
  const isOfMetadata = ({ path }: FieldChange) => Number(path[0] === 'metadata');
  return changesBetween(essenceOf(from.object, undefined), essenceOf(to.object, undefined))
    .filter(({ path }) => !path.includes(lastApplied) && !identity.includes(fieldName(path)))
    .sort((a, b) => isOfMetadata(a) - isOfMetadata(b))
    .map((change) => fieldOf(change, isSecret));
}

function fieldOf({ path, from, to }: FieldChange, isSecret: boolean): EditedField {
  const isPublic = undoRules.shownFields.some((name) => path.includes(name));
  const isShown = (value: unknown) =>
    value === undefined ||
    ['number', 'boolean', ...(isPublic ? ['string'] : [])].includes(typeof value);
  const parent = path.at(-2);
  // The value of a variable is named after the variable: `env[MODE].value`.
  const length = path.at(-1) === 'value' ? 3 : maps.some((name) => name === parent) ? 2 : 1;
  const tail = path.slice(-length);
  const showsValues = !isSecret && isShown(from) && isShown(to);
  return {
    path: fieldName(path),
    name: fieldName(tail.slice(tail.findIndex((part) => typeof part === 'string'))),
    values: showsValues ? [`${from ?? 'none'}`, `${to ?? 'none'}`] : undefined,
    isCleared: !to,
  };
}
