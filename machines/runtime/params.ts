import type { ErrorInfo } from '../facts.ts';

/** Passes the output of an effect to a guard or an action. */
export function withOutput<const Type extends string>(type: Type) {
  const params = <Output>({ event }: { readonly event: { readonly output: Output } }) =>
    event.output;
  return { type, params } as const;
}

/** Passes the error of an effect to a guard or an action. */
export function withError<const Type extends string>(type: Type) {
  const params = ({ event }: { readonly event: { readonly error: unknown } }) =>
    toErrorInfo(event.error);
  return { type, params } as const;
}

/** Passes one field of the event to a guard or an action. */
export function withField<const Type extends string, const Field extends string>(
  type: Type,
  field: Field,
) {
  const params = <Event extends Readonly<Record<Field, unknown>>>(args: {
    readonly event: Event;
  }) => args.event[field];
  return { type, params } as const;
}

/** Passes the whole event to a guard or an action. */
export function withEvent<const Type extends string>(type: Type) {
  const params = <Event>({ event }: { readonly event: Event }) => event;
  return { type, params } as const;
}

/** Passes the data of a message to a guard or an action. */
export function withData<const Type extends string>(type: Type) {
  return withField(type, 'data');
}

/** An observer that fails is a bug in e2d. e2d exits, and the next one adopts etcd (S16). */
export const onObserverError = {
  actions: withError('send observer.failed'),
  meta: { rule: 'S16' },
} as const;

/** XState types errors as unknown, but the driver turns each one into an `ErrorInfo`. */
export function toErrorInfo(error: unknown): ErrorInfo {
  return isErrorInfo(error) ? error : { code: 'unknown', message: String(error) };
}

function isErrorInfo(value: unknown): value is ErrorInfo {
  return typeof value === 'object' && value !== null && 'code' in value && 'message' in value;
}

/** Runs a child chart for as long as the state lasts. */
export function supervise<const Name extends string>(name: Name) {
  type Invoke = {
    [One in Name]: { readonly id: One; readonly src: One; readonly input: undefined };
  };
  return { id: name, src: name } as Invoke[Name];
}
