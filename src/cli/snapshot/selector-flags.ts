import { file, type Kind, matching, text, toggle } from '../../base/config/kinds.ts';
import { option } from '../../base/config/option.ts';

/** A flag that may be repeated. A key can contain a comma, so its values are joined by newlines. */
function repeated(placeholder: string): Kind<readonly string[]> {
  return {
    allowed: text.allowed,
    placeholder,
    parse(given) {
      const values = given.split('\n');
      return values.every((value) => text.parse(value) !== undefined) ? values : undefined;
    },
    joinedBy: '\n',
  };
}

export const kubernetesPrefixFlag = {
  'kubernetes-prefix': option(matching(/^\/\P{Cc}*$/u, 'a path such as /registry', 'PATH'), {
    help: "the Kubernetes API server's --etcd-prefix",
    default: '/registry',
  }),
};

/** Flags that select keys. A key is selected if any of them matches it. */
export const selectorFlags = {
  key: option(repeated('KEY'), { help: 'select this key; can be repeated' }),
  prefix: option(repeated('PREFIX'), { help: 'select keys with this prefix; can be repeated' }),
  'keys-from': option(file, {
    help: 'select the keys in this file, one on each line; - reads standard input',
  }),
  namespace: option(
    matching(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'the name of a Kubernetes namespace', 'NAME'),
    { help: 'select a Kubernetes namespace and all objects in it' },
  ),
  ...kubernetesPrefixFlag,
};

/** For the commands that also take kubectl's names. */
export const objectSelectorFlags = {
  ...selectorFlags,
  namespace: option(selectorFlags.namespace.kind, {
    help: 'Kubernetes namespace of TYPE/NAME; without such a name, select it and all its objects',
  }),
};

export const includeExpiredFlag = {
  'include-expired': option(toggle, {
    help: 'also restore keys whose lease has expired, without a lease',
  }),
};
